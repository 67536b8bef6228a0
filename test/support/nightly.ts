/**
 * Whether the slow variants of a test run too, which only `npm test -- --nightly` asks for. A whole file
 * becomes nightly by its name, `*.nightly.test.ts`.
 */
export const isNightly: boolean = process.env["ISTHMUS_TESTS"] === "nightly";
