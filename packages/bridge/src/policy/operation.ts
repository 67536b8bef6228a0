import { OPERATIONS, type Operation } from "../plan/operations.ts";

export { OPERATIONS, type Operation };

/** The router identifies an operation by its index in {@link OPERATIONS}: `OPERATION.CALL` is 0. */
export const OPERATION = Object.fromEntries(
  OPERATIONS.map((name, index) => [name.toUpperCase(), index]),
) as Readonly<Record<Uppercase<Operation>, number>>;
