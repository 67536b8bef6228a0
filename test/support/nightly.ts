/**
 * Whether the slow variants of a test run too. They do with `npm test -- --nightly`, and when a file is run by name. A whole file
 * becomes nightly by its name, `*.nightly.test.ts`.
 */
export const isNightly: boolean = process.env["ISTHMUS_TESTS"] === undefined;
