/** Replication messages with given contents. */
import type {
  CopyImage,
  ImageMessage,
  PartitionMessage,
} from "../../../../src/wire/replication-messages.ts";

const term = { number: 1, process: "a#1" };

export function delta(bytes: number): PartitionMessage {
  return {
    type: "delta",
    term,
    position: 1,
    committed: 1,
    commit: { entity: "ledger/k", writer: 1, sequence: 1, delta: new Uint8Array(bytes) },
    record: undefined,
    after: 0,
    notes: undefined,
    owners: undefined,
    watermark: undefined,
    sync: false,
    defersAck: false,
  };
}

export function snapshotOf(
  entities: CopyImage["entities"],
  log: CopyImage["log"] = [],
): ImageMessage {
  const copy: CopyImage = {
    genesis: "g",
    synced: term,
    position: 7,
    committed: 5,
    owners: { processes: [term.process], position: 0, previous: [] },
    newIncarnation: 0,
    watermark: { time: 0, deliveryDeadline: 0, position: 0 },
    entities,
    log,
    notes: [],
    from: undefined,
  };
  return { type: "snapshot", term, copy };
}
