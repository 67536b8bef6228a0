// Compares nodes that exchange messages with a BEAM: @isthmus/core, another BEAM, C with erl_interface, and
// Java with JInterface. Each node decodes every term and encodes it again.
//
//   node bench/node.mjs [--only messages,ask] [--rounds 3] [--ms 1000]
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

/** Saves the full garbage collections that large binaries cause in a program with a small heap. */
const LARGE_HEAP = "--initial-old-space-size=128";

if (process.argv[2] === "echo") await echo(...process.argv.slice(3));
else await compareNodes();

async function compareNodes() {
  const { beam, compare, folder, HOST, need, otpLibrary, packed, print, ROWS, start } = await import(
    "./measure.mjs"
  );
  need("gcc", "javac", "erl_interface", "jinterface");
  const file = (name) => fileURLToPath(new URL(name, import.meta.url));
  const [ei, java] = ["erl_interface", "jinterface"].map(otpLibrary);
  const jar = `${java}/priv/OtpErlang.jar`;
  const c = join(folder, "echo");
  execFileSync("gcc", [
    "-O2",
    `-I${ei}/include`,
    "-o",
    c,
    file("peers/echo.c"),
    `-L${ei}/lib`,
    "-lei",
    "-lpthread",
  ]);
  execFileSync("javac", ["-cp", jar, "-d", folder, file("peers/Echo.java")]);

  const source = await beam("source", "a1", "cookie");
  const subject = async (title, name, started) => ({
    title,
    way: `${name}@${HOST}`,
    pids: [(await started).pid],
  });
  const run = (...command) => start(1, "= ", ...command);
  const libraries = await packed("dist/libraries");
  const isthmus = (title, name, ...flags) =>
    subject(
      title,
      name,
      run(process.execPath, [...flags, file("node.mjs"), "echo", `${name}@${HOST}`, "cookie", libraries]),
    );
  const subjects = [
    isthmus("Isthmus", "js"),
    isthmus(`Isthmus, \`${LARGE_HEAP}\``, "flag", LARGE_HEAP),
    subject("hidden BEAM node", "beam", beam("sink", "beam", "cookie", { core: 1, flags: ["-hidden"] })),
    subject("C (erl_interface)", "c", run(c, ["c", `c@${HOST}`, "cookie"])),
    subject(
      "Java (JInterface)",
      "java",
      run("java", ["-cp", `${folder}:${jar}`, "Echo", `java@${HOST}`, "cookie"]),
    ),
  ];
  const { messages, ask, terms, binaries } = ROWS;
  const rows = [
    { ...messages, title: "messages received" },
    { ...messages, id: "blast", title: "messages sent", command: "blast 64" },
    ask,
    terms,
    binaries,
  ];
  print(await compare(source, await Promise.all(subjects), rows));
}

/** The Node.js version of `serve` in isthmus_bench.erl. */
async function echo(name, cookie, libraries) {
  const load = (library) => import(pathToFileURL(join(libraries, `${library}.js`)).href);
  const [{ startNode }, { atom, tuple }] = await Promise.all([load("core"), load("etf")]);
  const node = await startNode({ name, cookie, listen: { host: "127.0.0.1" } });
  const [answer, message] = [atom("answer"), atom("message")];
  let count = 0;
  const bench = node.processes.spawn({
    onMessage({ elements: [tag, from, third, fourth] }, self) {
      if (tag === message) count++;
      else if (tag.text === "ask") self.send(from, tuple(answer, third));
      else if (tag.text === "blast") void blast(self, from, third, fourth);
      else {
        self.send(from, tuple(answer, count));
        count = 0;
      }
    },
  });
  node.processes.register("bench", bench);
  console.log("= ready");

  /** Sends in batches and respects backpressure, so that the send buffer stays small. */
  async function blast(self, to, number, payload) {
    const connection = node.connection(to.node);
    for (let i = 1; i <= number; i++) {
      self.send(to, tuple(message, i, payload));
      if (i % 512 !== 0) continue;
      do await new Promise(setImmediate);
      while (connection.blocked);
    }
  }
}
