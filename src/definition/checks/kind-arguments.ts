/**
 * Refuses the arguments of `crdt`'s functions that would have no effect. The compiler finds these
 * mistakes too, but `dev`, `start` and `deploy` check no types.
 */
import { isPlainObject } from "../../model/any-realm.ts";
import { isStandardSchema } from "../handler.ts";
import { invalid } from "./options.ts";

/** @throws LatticeError `invalid_argument` if a kind that takes no argument is given one */
export function refuseArgument(kind: string, given: unknown): void {
  if (given === undefined) return;
  throw invalid(
    `crdt.${kind}`,
    "this kind takes no schema and no initial value: leave the argument out. Only tables, maps, " +
      "records and registers take a schema",
  );
}

/** @throws LatticeError `invalid_argument` unless these are the options of a flag */
export function checkFlagOptions(options: unknown): void {
  if (!isPlainObject(options) || isStandardSchema(options)) refuseArgument("flag", options);
}

/**
 * Checks the arguments of a kind whose first argument is no Standard Schema.
 * @throws LatticeError `invalid_argument` if they were meant to give it a schema
 */
export function refuseOtherSchema(kind: string, first: unknown, second: unknown): void {
  const isMeant =
    kind === "table"
      ? first !== undefined
      : isTypeBox(first) || (kind === "register" ? second !== undefined : isStandardSchema(second));
  if (!isMeant) return;
  throw invalid(
    `crdt.${kind}`,
    "to check its values, the first argument must be a Standard Schema (https://standardschema.dev), " +
      "such as z.object({ … }) of Zod. Pass one, or leave the schema out",
  );
}

/** A schema of TypeBox is plain data, and so would pass for an initial value. */
function isTypeBox(value: unknown): boolean {
  return isPlainObject(value) && (Symbol.for("TypeBox.Kind") in value || "~kind" in value);
}
