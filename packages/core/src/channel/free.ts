import { MessageChannel } from "node:worker_threads";

/** A closed message port. Transferring a buffer to it frees the buffer's memory. */
const { port1: closed } = new MessageChannel();
closed.close();

/**
 * Frees a buffer's memory at once, which leaves all its views empty. V8 counts that memory towards a full garbage collection, and
 * one of those every few megabytes would cost more than forwarding the data.
 */
export function free({ buffer }: Buffer): void {
  try {
    closed.postMessage(null, [buffer as ArrayBuffer]);
  } catch {
    // Other runtimes may not allow this buffer to be transferred. It is then left to the garbage collector.
  }
}

// glibc returns large freed blocks to the system, and faulting in new pages costs more than copying a message. Its threshold adapts to
// the largest block freed so far, up to 32 MiB. Freeing one such block now makes it keep up to 64 MiB for reuse.
free(Buffer.allocUnsafeSlow(32 * 1024 * 1024 - 64 * 1024));
