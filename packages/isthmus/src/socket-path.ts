/** The longest path of a Unix socket, in bytes. */
export const MAX_SOCKET_PATH: number = process.platform === "linux" ? 107 : 103;

/**
 * Before version 24, Node.js silently cuts a longer path short, so that two different paths can name one
 * socket.
 */
export function fitsSocket(path: string): boolean {
  return process.platform === "win32" || Buffer.byteLength(path) <= MAX_SOCKET_PATH;
}
