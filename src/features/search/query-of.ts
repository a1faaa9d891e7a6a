import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { LatticeError } from "../../model/error.ts";
import { indexNamesOf, wordNamesOf } from "./indexed-values.ts";
import { parseQuery, type Query } from "./query/query.ts";

/**
 * Parses a search request and validates it against this node's definition of the function.
 * @throws LatticeError `invalid_argument`
 */
export function queryOf(registered: RegisteredFunction, input: unknown): Query {
  const { name, isStateless } = registered;
  if (isStateless)
    throw new LatticeError("invalid_argument", `${name} has no state, and so no keys`);
  return parseQuery(input, name, indexNamesOf(registered), wordNamesOf(registered));
}
