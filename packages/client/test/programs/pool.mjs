// The program behind the ExUnit tests in beam/test. It serves a pool, or joins the cluster if GROUP is set.
import { spawn } from "node:child_process";
import { appendFileSync, createReadStream, existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { connect, serve } from "@isthmus/client";

const { GROUP, ISTHMUS_NODE, ISTHMUS_COOKIE, JOURNAL, OPTIONS = "{}" } = process.env;
const note = (line) => appendFileSync(JOURNAL, `${line}\n`);
const block = (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const isReleased = () => existsSync(`${JOURNAL}.release`);
const kept = [];
let made = 0;

const handlers = {
  pid: () => process.pid,
  from: ({ from }) => from,
  env: ({ args: [name] }) => process.env[name] ?? null,
  echo: ({ args: [value] }) => value,
  json: ({ args: [text] }) => JSON.parse(text),
  print: ({ args: [text] }) => void process.stdout.write(`${text}\n`),
  once({ args: [id] }) {
    note(`ran ${id}`);
    return process.pid;
  },
  block({ args: [then] }) {
    note(`blocked ${process.pid}`);
    while (!isReleased()) block(10);
    if (then === "crash") process.kill(process.pid, "SIGKILL");
    return process.pid;
  },
  async wait() {
    note("waiting");
    while (!isReleased()) await setTimeout(10);
    return process.pid;
  },
  obey({ signal }) {
    note("obeying");
    return setTimeout(600_000, 0, { signal }).finally(() => note("aborted"));
  },
  hang: () => new Promise(() => note("hanging")),
  helper: () => spawn("sleep", ["600"], { stdio: "inherit" }).pid,
  browser: () => spawn("sleep", ["600"], { stdio: "ignore", detached: true }).pid,
  bytes: () => Uint8Array.of(0, 255),
  grow: ({ args: [bytes] }) => kept.push(Buffer.alloc(bytes, 1)) && process.pid,
  listen: () => void process.on("SIGTERM", () => process.exit(note("signalled"))),
  ignoreSigterm() {
    process.on("SIGTERM", () => undefined);
    setInterval(() => undefined, 1000);
  },
  /** Listens as these versions of signal-exit do, next to a timer that keeps the program running. */
  signalExit() {
    process.__signal_exit_emitter__ = { count: 1 };
    globalThis[Symbol.for("signal-exit emitter")] = { count: 2 };
    for (let i = 0; i < 3; i++) process.on("SIGTERM", () => undefined);
    process.on("exit", () => note("exited"));
    setInterval(() => undefined, 1000);
  },
  cleanUpOnce: () =>
    void process.once("SIGTERM", () => setTimeout(200).then(() => process.exit(note("cleaned")))),
  missingFile: ({ args: [isNested] }) => {
    const stream = createReadStream(`${JOURNAL}.missing`).on("close", () => note("stream closed"));
    return isNested ? { files: [stream] } : stream;
  },
  reject: () => void Promise.reject(new Error("left behind")),
  fail() {
    throw Object.assign(new TypeError("no such page", { cause: new Error("root") }), { code: "E_PAGE" });
  },
  failPlain: () => Promise.reject({ status: 404 }),
  async *count() {
    try {
      for (let n = 1; ; n++) yield { n };
    } finally {
      note("closed");
    }
  },
  /** Yields the numbers up to `last` without a pause, and then does what `then` says. */
  async *burst({ args: [last, then] }) {
    for (made = 1; made <= last; made++) yield made;
    if (then === "fail") throw new Error("no more rows");
    if (then === "exit") process.exit(1);
    if (then === "wait") await handlers.wait();
    if (then === "block") handlers.block({ args: [] });
  },
  made: () => made,
  web: () => new ReadableStream({ start: (to) => to.enqueue("first"), cancel: () => note("cancelled") }),
};

if (GROUP === undefined) serve(handlers, JSON.parse(OPTIONS));
else {
  const app = await connect(ISTHMUS_NODE, { cookie: ISTHMUS_COOKIE });
  await app.serve(GROUP, handlers, JSON.parse(OPTIONS));
  process.once("SIGTERM", () => app.drain({ timeoutMs: 60_000 }));
}
