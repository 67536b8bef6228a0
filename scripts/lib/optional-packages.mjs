/** Optional peer dependencies and optional native addons, which no bundle contains. */
export const OPTIONAL = [
  "@aws-sdk/client-ec2",
  "@nats-io/transport-node",
  "bufferutil",
  "pg",
  "pg-native",
  "utf-8-validate",
];
