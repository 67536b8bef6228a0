// Property tests get the same inputs in every run, so that a commit cannot fail by chance. The nightly run
// chooses a new seed each day.
import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1) });
