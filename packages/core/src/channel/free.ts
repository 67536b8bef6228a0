import { MessageChannel } from "node:worker_threads";

/** A closed message port. Transferring a buffer to it frees the buffer's memory. */
const { port1: closed } = new MessageChannel();
closed.close();

/**
 * Frees a buffer's memory immediately, which leaves all its views empty. If we left large buffers to the
 * garbage collector, V8 would run a full collection every few megabytes, which costs more than forwarding the
 * data.
 */
export function free({ buffer }: Buffer): void {
  try {
    closed.postMessage(null, [buffer as ArrayBuffer]);
  } catch {
    // Other runtimes may not allow this buffer to be transferred. It is then left to the garbage collector.
  }
}

// Make glibc keep freed memory for reuse. By default it returns large blocks to the operating system, and the
// page faults for new memory cost more than copying a message. glibc keeps up to twice the size of the
// largest block freed so far, counting blocks of up to 32 MiB. Freeing a block of that size at startup
// therefore makes glibc keep up to 64 MiB.
free(Buffer.allocUnsafeSlow(32 * 1024 * 1024 - 64 * 1024));
