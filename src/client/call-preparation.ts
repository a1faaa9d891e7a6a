/**
 * Validates a call before it is sent, so that unknown names, bad keys and invalid or oversized
 * inputs put no load on the nodes.
 */
import { encodeValue } from "../codec/value-bytes.ts";
import { operationNotFound } from "../definition/calling/handle.ts";
import { didYouMean, quote } from "../definition/checks/known-names.ts";
import { DataError } from "../model/data-error.ts";
import { LatticeError } from "../model/error.ts";
import { clientLimits } from "../model/client-limits.ts";
import { holderOperation, isReading, searchOperation } from "../model/readings.ts";
import { checkValue } from "../model/value-check.ts";
import type { Value } from "../model/value.ts";
import type { RoutingTable } from "../routing/routing-table.ts";
import type { CatalogueEntry } from "../wire/messages.ts";

const noInput = new Uint8Array(0);

/**
 * Looks up a function in the routing table.
 * @throws LatticeError `not_found` for an unknown function, listing those that exist
 */
export function catalogueEntry(
  table: Pick<RoutingTable, "functions">,
  functionName: string,
): CatalogueEntry {
  const entry = table.functions.get(functionName);
  if (entry !== undefined) return entry;
  const known = [...table.functions.keys()].sort();
  const exist = known.length === 0 ? "it serves none" : `it serves ${known.join(", ")}`;
  throw new LatticeError(
    "not_found",
    `the cluster has no function ${quote(functionName)}${didYouMean(functionName, known)}; ${exist}`,
    { function: functionName },
  );
}

/**
 * Returns the catalogue entry to use for an operation. Built-in read operations get the maximum
 * deadline instead of the function's. A search is also marked stateless, so that any node may run
 * it.
 */
export function entryFor(entry: CatalogueEntry, operation: string): CatalogueEntry {
  if (entry.keyed?.includes(operation)) return { ...entry, stateless: false };
  if (!isReading(operation)) return entry;
  const stateless = operation === searchOperation || operation === holderOperation;
  return { ...entry, stateless, deadlineMs: clientLimits.deadlineMsMax };
}

/**
 * Whether an operation is a query.
 * @throws LatticeError `not_found` for an unknown operation, listing those that exist
 */
export function isQuery(entry: CatalogueEntry, operation: string): boolean {
  if (entry.handlers.includes(operation)) return false;
  if (entry.queries.includes(operation) || isReading(operation)) return true;
  throw operationNotFound(entry.name, operation, entry, " for clients");
}

/**
 * Validates and encodes a call's input.
 * @throws LatticeError `invalid_argument` if it is not a value, `too_large` above the payload limit
 */
export function encodeInput(
  entry: Pick<CatalogueEntry, "name">,
  operation: string,
  input: unknown,
): Uint8Array {
  if (input === undefined) return noInput;
  const bytes = encodeValue(checkInput(input));
  if (bytes.length <= clientLimits.clientPayloadBytesMax) return bytes;
  throw new LatticeError(
    "too_large",
    `${entry.name} ${operation}: the input has ${bytes.length} bytes, at most ` +
      `${clientLimits.clientPayloadBytesMax} are allowed; send it in parts`,
    { function: entry.name },
  );
}

function checkInput(input: unknown): Value {
  try {
    return checkValue(input, "input");
  } catch (error) {
    throw DataError.is(error) ? error.withIssues() : error;
  }
}
