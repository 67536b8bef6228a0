// The rows of bench/overload.mjs. The load always starts on shop1, and the bystanders run on shop1 and shop2.
//
//   sites       1 if one bridge stands beside the shop, and 2 if the line carries a trunk
//   mbit        the line's rate in each direction. Without it, everything runs on loopback
//   load        `count` messages for each receiver, spread over `ms`, from one process or each from its own
//   calls       what the bystanders do, if they do not make small calls to another server on billing1
//   receivers   the number of nodes in billing
//   outageMs    how long the line is down when the load starts
//   pauseMs     how long billing1 is frozen in the middle of the load
//   pauseAtMs   when that happens, if not in the middle
//   isBothWays  whether billing1 sends the same load to shop1
export const WORKLOADS = {
  outage: {
    title: "130,000 casts of 100 B in an outage",
    sites: 2,
    mbit: 200,
    load: { kind: "cast", bytes: 100, count: 130_000, ms: 1500 },
    outageMs: 2800,
  },
  atoms: {
    title: "150,000 casts of 100 B with alternating atoms",
    sites: 2,
    mbit: 5,
    load: { kind: "cast", bytes: 100, count: 150_000, ms: 3000, atoms: 3 },
  },
  senders: {
    title: "30,000 processes cast 100 B each",
    sites: 2,
    mbit: 2,
    load: { kind: "cast", bytes: 100, count: 30_000, ms: 2000, senders: "many" },
  },
  broadcasts: {
    title: "100,000 broadcasts of 100 B with alternating atoms",
    sites: 2,
    mbit: 5,
    load: { kind: "broadcast", bytes: 100, count: 100_000, ms: 3000, atoms: 3 },
  },
  broadcasters: {
    title: "45,000 processes broadcast 100 B each",
    sites: 2,
    mbit: 2,
    load: { kind: "broadcast", bytes: 100, count: 45_000, ms: 3000, senders: "many" },
  },
  results: {
    title: "16 results of 2 MB, beside results of 100 KB",
    sites: 2,
    mbit: 20,
    load: { kind: "result", bytes: 2_000_000, count: 16, senders: "many" },
    calls: { kind: "result", bytes: 100_000, gapMs: 1000 },
  },
  uploads: {
    title: "16 uploads of 2 MB, beside uploads of 100 KB",
    sites: 2,
    mbit: 20,
    load: { kind: "upload", bytes: 2_000_000, count: 16, senders: "many" },
    calls: { kind: "upload", bytes: 100_000, gapMs: 1000 },
  },
  answers: {
    title: "60 answers of 1 MB from one server",
    sites: 2,
    mbit: 2,
    load: { kind: "answer", bytes: 1_000_000, count: 60, senders: "many" },
  },
  both: {
    title: "400 casts of 60 KB in each direction",
    sites: 2,
    mbit: 12,
    load: { kind: "cast", bytes: 60_000, count: 400 },
    isBothWays: true,
  },
  long: {
    title: "2,000 casts of 60 KB",
    sites: 2,
    mbit: 20,
    load: { kind: "cast", bytes: 60_000, count: 2000 },
  },
  burst: {
    title: "12 casts of 2 MB",
    sites: 1,
    mbit: 200,
    load: { kind: "cast", bytes: 2_000_000, count: 12 },
  },
  flood: {
    title: "15,000 casts of 10 KB",
    sites: 1,
    mbit: 200,
    load: { kind: "cast", bytes: 10_000, count: 15_000 },
  },
  stutter: {
    title: "4,000 casts of 60 KB to a node that pauses for 0.4 s",
    sites: 1,
    mbit: 400,
    load: { kind: "cast", bytes: 60_000, count: 4000, ms: 4000 },
    pauseMs: 400,
  },
  "ten-small": {
    title: "60,000 casts of 100 B to each of ten nodes",
    sites: 1,
    mbit: 3,
    load: { kind: "cast", bytes: 100, count: 60_000 },
    receivers: 10,
  },
  "ten-senders": {
    title: "15,000 processes for each of ten nodes cast 100 B",
    sites: 1,
    mbit: 3,
    load: { kind: "cast", bytes: 100, count: 15_000, ms: 3000, senders: "many" },
    receivers: 10,
  },
  "ten-large": {
    title: "1,000 casts of 60 KB to each of ten nodes",
    sites: 1,
    mbit: 20,
    load: { kind: "cast", bytes: 60_000, count: 1000 },
    receivers: 10,
  },
  "loopback-flood": {
    title: "1,500,000 casts of 100 B, beside calls with 1 MB of rows",
    sites: 1,
    load: { kind: "cast", bytes: 100, count: 1_500_000 },
    calls: { kind: "rows", bytes: 1_000_000, gapMs: 500 },
  },
  "loopback-pause": {
    title: "1,500,000 casts of 100 B to a node that pauses for 0.4 s, beside calls with 1 MB of rows",
    sites: 1,
    load: { kind: "cast", bytes: 100, count: 1_500_000 },
    calls: { kind: "rows", bytes: 1_000_000, gapMs: 500 },
    pauseMs: 400,
    pauseAtMs: 700,
  },
  "loopback-stream": {
    title: "1,000,000 casts of 100 B to a node that pauses for 0.4 s",
    sites: 1,
    load: { kind: "cast", bytes: 100, count: 1_000_000 },
    pauseMs: 400,
    pauseAtMs: 700,
  },
};
