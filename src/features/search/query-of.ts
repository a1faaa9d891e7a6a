import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { LatticeError } from "../../model/error.ts";
import { indexNamesOf } from "./indexed-values.ts";
import { parseQuery, type Query } from "./query/query.ts";

/** A search, checked against the code that this node runs. @throws LatticeError `invalid_argument` */
export function queryOf(registered: RegisteredFunction, input: unknown): Query {
  const { name, isStateless } = registered;
  if (isStateless)
    throw new LatticeError("invalid_argument", `${name} has no state, and so no keys`);
  return parseQuery(input, name, indexNamesOf(registered));
}
