import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const TRUNK_LOG = {
  "trunk cannot connect": {
    meaning: "The connection to the other site failed. The trunk keeps trying.",
    advice: "The `reason` field says what to check.",
  },
  "trunk cannot listen over NATS": {
    meaning:
      "Other sites cannot reach this site, because the NATS server has denied its subscription. The trunk keeps trying.",
    advice: "Allow the NATS user to subscribe to the subject in `reason`.",
  },
  "trunk cannot reach NATS": {
    meaning: "No NATS server accepted a connection. The trunk keeps trying.",
    advice: "Check the server addresses and the credentials.",
  },
  "trunk handshake failed": {
    meaning: "A connection from `address` was refused.",
    advice: "Check that both sites agree on the site names and on the secret or certificates.",
  },
  "trunk is quiet": {
    meaning:
      "Nothing has arrived from the other site for five seconds, and a second connection could not resume the session. The trunk keeps the first connection until `silence_ms` has passed, and keeps trying.",
    advice: "Check the network between the sites, and the other bridge.",
  },
  "trunk listens over NATS": {
    meaning: "The trunk is connected to the NATS server.",
  },
  "trunk listens": {
    meaning: "The trunk is listening for connections from other sites.",
  },
  "trunk lost NATS": {
    meaning: "The connection to the NATS server broke. The trunk reconnects.",
    advice: "Check the NATS server.",
  },
  "trunk lost": {
    meaning:
      "The session with a site has expired. All process links and monitors to that site ended with `noconnection`.",
    advice: "Check the network between the sites.",
  },
  "trunk resumed": {
    meaning: "The session continues over a new connection. Nothing is lost.",
  },
  "trunk suspended": {
    meaning:
      "The connection to a site broke. Outgoing data is kept for up to `grace_ms` while the trunk reconnects.",
  },
  "trunk up": {
    meaning: "A new session with a site has started.",
  },
} satisfies LogFacts;
