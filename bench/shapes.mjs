// Measures what the worst requests of an untrusted cluster cost a node, in CPU time and in its log, and fails
// if one exceeds its bound. The nodes are the `erl` and the `elixir` in PATH.
//
//   node bench/shapes.mjs [--checkout DIR] [--rounds 3] [--only cpu|log]
import { options } from "./measure.mjs";

if (options.only !== "log") await import("./shapes/cpu.mjs");
if (options.only !== "cpu") await import("./shapes/log.mjs");
process.exit();
