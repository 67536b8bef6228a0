import { MessageChannel } from "node:worker_threads";

/** A closed message port. Transferring a buffer to it frees the buffer's memory. */
const { port1: closed } = new MessageChannel();
closed.close();

/**
 * Frees a buffer's memory immediately, which leaves all its views empty. Otherwise, large buffers would make V8 run a full
 * garbage collection every few megabytes, which costs more than forwarding the data.
 */
export function free({ buffer }: Buffer): void {
  try {
    closed.postMessage(null, [buffer as ArrayBuffer]);
  } catch {
    // Other runtimes may not allow this buffer to be transferred. It is then left to the garbage collector.
  }
}

// Make glibc keep freed memory for reuse. By default it returns large blocks to the operating system, and faulting in new
// pages costs more than copying a message. glibc raises its threshold to the size of the largest block freed so far (at most
// 32 MiB), so freeing one such block at startup makes it keep up to 64 MiB.
free(Buffer.allocUnsafeSlow(32 * 1024 * 1024 - 64 * 1024));
