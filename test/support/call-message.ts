import { plainMetadata, type CallMetadata } from "../../src/model/call-metadata.ts";
import type { CallMessage } from "../../src/wire/messages.ts";

/** What a test says about a call: its terms and the rest, side by side. */
export type CallChanges = Partial<Omit<CallMessage, "type" | "metadata"> & CallMetadata>;

/** A call of `ledger/k add`, with changes. */
export function callMessage(changes: CallChanges = {}): CallMessage {
  const { metadata, rest } = split(changes);
  return {
    type: "call",
    id: 1,
    partition: 0,
    tableId: 0,
    hop: 1,
    functionName: "ledger",
    key: "k",
    operation: "add",
    metadata,
    timeoutMs: 5_000,
    received: 0,
    settled: 0,
    order: undefined,
    retry: false,
    degradedAllowed: false,
    piped: false,
    seen: undefined,
    input: Uint8Array.of(1),
    ...rest,
  };
}

function split(changes: CallChanges): {
  readonly metadata: CallMetadata;
  readonly rest: Partial<CallMessage>;
} {
  const entries = Object.entries(changes);
  const ofTerms = entries.filter(([name]) => name in plainMetadata);
  const others = entries.filter(([name]) => !(name in plainMetadata));
  return {
    metadata: { ...plainMetadata, ...Object.fromEntries(ofTerms) },
    rest: Object.fromEntries(others),
  };
}
