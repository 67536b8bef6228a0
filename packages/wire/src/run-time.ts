/**
 * Whether the runtime is Node.js itself. Bun and Deno provide the modules of Node.js, but not its socket
 * handles or V8 flags.
 */
export function isNodeJs(): boolean {
  const { bun, deno } = process.versions;
  return (bun ?? deno) === undefined;
}
