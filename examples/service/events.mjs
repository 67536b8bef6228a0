// Server-sent events.
import { once } from "node:events";
import { isTemporary } from "@isthmus/client";

/** A browser gives up for good after any status but 200. If the response merely ends, it tries again. */
export function startEvents(response) {
  // The second header keeps nginx from holding the events back.
  const headers = { "content-type": "text/event-stream", "x-accel-buffering": "no", connection: "close" };
  response.writeHead(200, headers).flushHeaders();
}

/** When a browser reconnects, it sends the last `id` that it has seen in the header Last-Event-ID. */
export function eventText(event, data, id) {
  return `event: ${event}\n${id === undefined ? "" : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/**
 * Passes a stream on to a browser, at the browser's pace. The last event says how the stream has ended, so
 * that a page never takes a part for the whole.
 * @param signal aborts the stream
 * @param toEvent returns the text of a value's event
 */
export async function sendStream(response, stream, signal, toEvent) {
  startEvents(response);
  try {
    for await (const value of stream)
      if (!response.write(toEvent(value))) await once(response, "drain", { signal });
    response.end(eventText("done", null));
  } catch (error) {
    const mayResume = signal.aborted || isTemporary(error);
    if (!mayResume) console.error(error);
    response.end(eventText(mayResume ? "interrupted" : "failed", null));
  }
}
