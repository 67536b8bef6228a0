/** Whether this is Node.js itself. Bun and Deno have its modules, but not its sockets' handles or the flags of its V8. */
export function isNodeJs(): boolean {
  const { bun, deno } = process.versions;
  return (bun ?? deno) === undefined;
}
