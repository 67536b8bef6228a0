import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that a lease logs, with the explanations that `isthmus explain` shows. */
export const LEASE_LOG = {
  "lease acquired": {
    meaning: "This bridge now holds the lease and is about to start.",
  },
  "lease lost": {
    meaning:
      "This bridge could not renew the lease in time, or another process has taken the lease. This bridge has closed all connections and is a standby again.",
    advice:
      "Check the lease service and the network connection to that service. If short outages are normal, raise `ttl_seconds`.",
  },
  "lease regained": {
    meaning: "The connection to the lease service is back. The bridge stayed active during the outage.",
  },
  "lease release failed": {
    meaning:
      "The lease service did not confirm the release, so the next bridge waits until the lease expires.",
    advice: "Check the lease service.",
  },
  "lease renewal failed": {
    meaning:
      "The lease service did not answer. The bridge keeps trying, and stays active for two thirds of `ttl_seconds` after its last renewal.",
    advice: "If the message `lease lost` follows, check the lease service.",
  },
  "lease request failed": {
    meaning:
      "The lease service refused this standby or did not answer. The standby cannot take over and is not ready.",
    advice: "Check the address, the credentials and the permissions. `reason` contains the service's answer.",
  },
  "releasing lease": {
    meaning: "This bridge has stopped and hands the lease to a standby.",
  },
} satisfies LogFacts;
