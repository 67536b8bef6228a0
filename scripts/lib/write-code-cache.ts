// Writes the code cache of a bundle, which spares each start of the binary the parsing of the whole CLI. The
// Node.js that goes into the binary must run this.
//   node write-code-cache.ts BUNDLE CACHE
import { readFileSync, writeFileSync } from "node:fs";
import { Script } from "node:vm";

const [bundle, cache] = process.argv.slice(2) as [string, string];
writeFileSync(cache, new Script(readFileSync(bundle, "latin1"), { filename: "isthmus" }).createCachedData());
