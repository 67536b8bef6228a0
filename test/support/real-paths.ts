// After a `statSync` of a socket or a pipe, `require` in Node.js 20 stops following symbolic links, and so
// loads the wrong versions from pnpm's folders. Test files share their process, and any other `statSync` ends
// that state.
import { statSync } from "node:fs";

statSync(process.execPath);
