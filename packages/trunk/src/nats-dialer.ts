import { randomBytes } from "node:crypto";
import { natsDestination, withDestination } from "./destinations.ts";
import type { OpenWire } from "./dial.ts";
import { trunkError } from "./errors.ts";
import {
  connectNats,
  drainNats,
  type NatsOptions,
  type NatsPackage,
  natsDenied,
  watchDenied,
} from "./nats-client.ts";
import { NatsSubjects } from "./nats-subjects.ts";
import { readNatsOptions } from "./nats-target.ts";
import { NatsWire, natsClosed } from "./nats-wire.ts";
import { CONNECTION_ID_BYTES } from "./protocol.ts";

/** Which NATS servers to use, and which site to reach through them. */
export interface NatsDialerOptions extends NatsOptions {
  /** The names of our site and the remote site, as given to {@link dialTrunk}. */
  readonly site: string;
  readonly peer: string;
  /** Loads the NATS client library. @default loads the npm package `@nats-io/transport-node` */
  readonly load?: (() => Promise<NatsPackage>) | undefined;
}

/**
 * Returns a function that opens connections to a remote site over NATS. Every attempt uses its own NATS
 * connection.
 * @throws IsthmusError `TRUNK_OPTIONS_INVALID`
 */
export function natsDialer(given: NatsDialerOptions): OpenWire {
  const options = readNatsOptions(given);
  const names = new NatsSubjects(options.prefix);
  return withDestination(natsDestination(options), async (signal, link) => {
    const subjects = names.dialing(options.site, options.peer, link);
    const connection = await connectNats(given, signal, options.load);
    const wire = new NatsWire({
      connection,
      subjects,
      id: randomBytes(CONNECTION_ID_BYTES),
      dials: true,
      onClosed: () => void drainNats(connection),
    });
    connection.subscribe(subjects.incoming, {
      callback: (error, message) => {
        if (error === null) wire.receive(message.data);
        else wire.fail(natsDenied("subscribe", subjects.incoming));
      },
    });
    connection.subscribe(subjects.listening, {
      callback: (error) => {
        if (error === null)
          wire.fail(
            trunkError(
              "TRUNK_BROKEN",
              "The remote site has restarted its NATS listener, so this connection is no longer valid.",
            ),
          );
      },
    });
    void watchDenied(connection, (subject) => wire.denied(subject));
    void connection.closed().then((error) => wire.fail(natsClosed(error)));
    const abort = (): void => wire.close();
    signal.addEventListener("abort", abort, { once: true });
    try {
      // Wait until the server has registered our subscriptions, or we could miss the remote site's answer.
      // This also tells us if the server denies a subscription.
      await connection.flush().catch((error: unknown) => Promise.reject(wire.failure ?? error));
      if (wire.failure !== undefined) throw wire.failure;
    } finally {
      signal.removeEventListener("abort", abort);
    }
    return wire;
  });
}
