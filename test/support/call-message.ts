import { plainTerms, type CallTerms } from "../../src/model/call-metadata.ts";
import type { CallMessage } from "../../src/wire/messages.ts";

/** What a test says about a call: its terms and the rest, side by side. */
export type CallChanges = Partial<Omit<CallMessage, "type" | "terms"> & CallTerms>;

/** A call of `ledger/k add`, with changes. */
export function callMessage(changes: CallChanges = {}): CallMessage {
  const { terms, rest } = split(changes);
  return {
    type: "call",
    id: 1,
    partition: 0,
    tableId: 0,
    hop: 1,
    functionName: "ledger",
    key: "k",
    operation: "add",
    terms,
    timeoutMs: 5_000,
    received: 0,
    settled: 0,
    retry: false,
    degradedAllowed: false,
    piped: false,
    seen: undefined,
    input: Uint8Array.of(1),
    ...rest,
  };
}

function split(changes: CallChanges): {
  readonly terms: CallTerms;
  readonly rest: Partial<CallMessage>;
} {
  const entries = Object.entries(changes);
  const ofTerms = entries.filter(([name]) => name in plainTerms);
  const others = entries.filter(([name]) => !(name in plainTerms));
  return {
    terms: { ...plainTerms, ...Object.fromEntries(ofTerms) },
    rest: Object.fromEntries(others),
  };
}
