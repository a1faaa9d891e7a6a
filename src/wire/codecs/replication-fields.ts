/**
 * The wire format of replication messages. Process ids repeat, so they are interned; entity names
 * are not.
 */
import { MalformedBytes } from "../../codec/malformed.ts";
import { chunksOf, lengthOf, type Chunked } from "../../model/chunked.ts";
import {
  readSummary,
  summaryBytes,
  writeSummary,
  type EntitySummary,
} from "../../model/entity-summary.ts";
import { bytesOf } from "../../model/cold-image.ts";
import type { Term } from "../../model/term.ts";
import { readNoteChanges, writeNoteChanges } from "../notes.ts";
import { commitBytesMin, commitIn, readPart, recordOf, writePart } from "../record.ts";
import { entityBytesMax } from "./call-codec.ts";
import {
  absent,
  bool,
  float,
  list,
  name,
  optional,
  struct,
  text,
  union,
  varint,
  type Field,
  type Incoming,
  type Outgoing,
} from "./field.ts";
import type { Message } from "../messages.ts";
import type {
  Commit,
  ForkOrigin,
  CopyImage,
  Delta,
  ImageEntity,
  Watermark,
  WatermarkEntry,
  ImageBasis,
  ImagePiece,
  Owners,
  PartitionMessage,
  PreviousOwners,
  Receipt,
  ReplicationMessage,
  Standing,
  StreamPosition,
  LogEntry,
  LongMessage,
} from "../replication-messages.ts";

const processesMax = 64;
const previousOwnersMax = 8;
const genesisBytesMax = 512;
/** The item limit for lists that are in practice bounded only by the size of a frame. */
const itemsMax = 1_048_576;

const entity = text(entityBytesMax);
const genesis = text(genesisBytesMax);
const processes = list(name, processesMax);

/** The codec of a term. It is written by hand for speed, as every commit carries one. */
const term: Field<Term> = {
  bytesMin: 2,
  write(to, value) {
    to.bytes.varint(value.number);
    to.names.write(to.bytes, value.process);
  },
  read(from) {
    return { number: from.bytes.varint(), process: from.names.read(from.bytes) };
  },
};

/** The codec of bytes that may be in chunks. They are read as one view into the input. */
const chunked: Field<Chunked> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.varint(lengthOf(value));
    for (const chunk of chunksOf(value)) to.bytes.raw(chunk);
  },
  read: (from) => from.bytes.bytes(),
};

const commit: Field<Commit> = {
  bytesMin: commitBytesMin,
  write: (to, value) => writePart(to.bytes, value),
  read: (from) => readPart(from.bytes),
};

const forkOrigin = optional(struct<ForkOrigin>({ first: varint, previous: varint }));

/** The codec of a fork's commit, which may have an origin. */
const forkedCommit: Field<Commit> = {
  bytesMin: commit.bytesMin + 1,
  write(to, value) {
    commit.write(to, value);
    forkOrigin.write(to, value.origin);
  },
  read(from) {
    const read = commit.read(from);
    const origin = forkOrigin.read(from);
    if (origin === undefined) return read;
    if (origin.first % 2 === 1) throw new MalformedBytes("has an entity that begins deleted");
    return { ...read, origin };
  },
};

const owners: Field<Owners> = struct<Owners>({
  processes,
  position: varint,
  previous: list(
    struct<PreviousOwners>({ processes, position: varint, hasDisks: bool }),
    previousOwnersMax,
  ),
});

const streamPosition = struct<StreamPosition>({ synced: term, position: varint });

const standing = struct<Standing>({
  promised: optional(term),
  synced: optional(term),
  position: varint,
  owners: processes,
  primary: name,
  genesis,
});

const image: Field<ImageEntity["image"]> = {
  ...chunked,
  write: (to, value) => chunked.write(to, bytesOf(value)),
};

const entities = list<ImageEntity>(
  struct<Omit<ImageEntity, "summary">>({ name: entity, image }),
  itemsMax,
);
const log = list(struct<LogEntry>({ position: varint, commit }), itemsMax);

const copy: Field<CopyImage> = struct<Omit<CopyImage, "bulk">>({
  genesis,
  synced: term,
  position: varint,
  committed: varint,
  owners,
  newIncarnation: varint,
  watermark: struct<WatermarkEntry>({ time: varint, deliveryDeadline: varint, position: varint }),
  entities,
  log,
  notes: {
    bytesMin: 2,
    write: (to, added) => writeNoteChanges(to.bytes, { added, dropped: [] }),
    read: (from) => readNoteChanges(from.bytes).added,
  },
  from: optional(struct<ImageBasis>({ synced: term, position: varint, committed: varint })),
});

const watermark = struct<Watermark>({ time: varint, deliveryDeadline: varint });

type MergedCommit = Extract<PartitionMessage, { readonly type: "merged" }>["commits"][number];
const mergedCommit = struct<MergedCommit>({ entity, writer: varint, sequence: varint });

type Content = NonNullable<Extract<PartitionMessage, { readonly type: "digest" }>["content"]>;
const content = struct<Content>({ share: varint, sum: float });

/** The bits that tell what a delta holds, and what it asks for. */
const has = {
  record: 1,
  after: 2,
  owners: 4,
  watermark: 8,
  sync: 16,
  defersAck: 32,
  notes: 64,
} as const;

function bitsOf(value: Delta): number {
  return (
    (value.after === undefined ? 0 : has.after) |
    (value.owners === undefined ? 0 : has.owners) |
    (value.watermark === undefined ? 0 : has.watermark) |
    (value.notes === undefined ? 0 : has.notes) |
    (value.sync ? has.sync : 0) |
    (value.defersAck ? has.defersAck : 0)
  );
}

const delta: Field<Delta> = {
  bytesMin: 5,
  write(to, value) {
    const { bytes } = to;
    const record = value.record ?? (value.commit && recordOf(value.commit));
    term.write(to, value.term);
    bytes.varint(value.position);
    bytes.varint(value.committed);
    bytes.u8(bitsOf(value) | (record === undefined ? 0 : has.record));
    if (record !== undefined) bytes.bytes(record);
    if (value.after !== undefined) bytes.varint(value.after);
    if (value.notes !== undefined) writeNoteChanges(bytes, value.notes);
    if (value.owners !== undefined) owners.write(to, value.owners);
    if (value.watermark !== undefined) watermark.write(to, value.watermark);
  },
  read(from) {
    const { bytes } = from;
    const ofTerm = term.read(from);
    const position = bytes.varint();
    const committed = bytes.varint();
    const bits = bytes.u8();
    if (bits >= 2 * has.notes) throw new MalformedBytes("has a delta with an unknown part");
    const record = bits & has.record ? bytes.bytes() : undefined;
    const after = bits & has.after ? bytes.varint() : undefined;
    return {
      type: "delta",
      term: ofTerm,
      position,
      committed,
      commit: record === undefined || after === undefined ? undefined : commitIn(record),
      record,
      after,
      notes: bits & has.notes ? readNoteChanges(bytes) : undefined,
      owners: bits & has.owners ? owners.read(from) : undefined,
      watermark: bits & has.watermark ? watermark.read(from) : undefined,
      sync: (bits & has.sync) !== 0,
      defersAck: (bits & has.defersAck) !== 0,
    };
  },
};

const summaryView = new DataView(new ArrayBuffer(summaryBytes));
const summaryArray = new Uint8Array(summaryView.buffer);
const summary: Field<EntitySummary> = {
  bytesMin: summaryBytes,
  write(to, value) {
    writeSummary(summaryView, 0, value);
    to.bytes.raw(summaryArray);
  },
  read(from) {
    summaryArray.set(from.bytes.raw(summaryBytes));
    return readSummary(summaryView, 0);
  },
};

const shipped = list(
  struct<ImageEntity>({ name: entity, image, summary: absent(summary) }),
  itemsMax,
);

/** Builds the codec of a message in which a follower reports a position: `ack` or `synced`. */
function progress<T extends string>(type: T): Field<{ type: T; term: Term; position: number }> {
  return {
    bytesMin: 3,
    write(to, value) {
      term.write(to, value.term);
      to.bytes.varint(value.position);
    },
    read: (from) => ({ type, term: term.read(from), position: from.bytes.varint() }),
  };
}

const longCodes = {
  copy: { code: 6, fields: { term, copy } },
  snapshot: { code: 7, fields: { term, copy } },
  delta: { code: 8, field: delta },
} as const;

const partitionMessage = union<PartitionMessage | ImagePiece>({
  prepare: { code: 1, fields: { term, handover: bool, leap: bool, genesis } },
  promise: {
    code: 2,
    fields: {
      term,
      synced: optional(term),
      position: varint,
      committed: varint,
      owners,
      pledgedMs: varint,
    },
  },
  refuse: { code: 3, fields: { term, standing } },
  stale: { code: 4, fields: { standing } },
  fetch: { code: 5, fields: { term, have: optional(streamPosition) } },
  ...longCodes,
  committed: { code: 9, fields: { term, committed: varint } },
  ack: { code: 10, field: progress("ack") },
  need: { code: 11, fields: { term, have: optional(streamPosition) } },
  digest: {
    code: 12,
    fields: { term, position: varint, digest: float, content: optional(content) },
  },
  removed: { code: 13, fields: { term, owners } },
  handover: { code: 14, fields: { term } },
  forked: { code: 15, fields: { commits: list(forkedCommit, itemsMax) } },
  merged: { code: 16, fields: { commits: list(mergedCommit, itemsMax) } },
  hello: { code: 17, fields: { standing } },
  synced: { code: 19, field: progress("synced") },
  "sets-dropped": { code: 20, fields: { term, position: varint } },
  compare: { code: 21, fields: { term, position: varint, share: optional(varint) } },
  kept: { code: 22, fields: { term, position: varint } },
  images: { code: 23, fields: { term, base: varint, position: varint, entities: shipped } },
  piece: {
    code: 18,
    fields: {
      image: varint,
      index: varint,
      entities,
      log,
      rest: optional(union<LongMessage>(longCodes)),
    },
  },
});

const receipts = list(struct<Receipt>({ batch: varint, except: list(varint, itemsMax) }), itemsMax);

const entry: Field<ReplicationMessage["entries"][number]> = {
  bytesMin: 2,
  write(to, value) {
    to.bytes.varint(value.partition);
    partitionMessage.write(to, value.message);
  },
  read: (from) => ({ partition: from.bytes.varint(), message: partitionMessage.read(from) }),
};

const entries = list(entry, itemsMax);

type Addressed = Extract<Message, { readonly type: "replication" }>;

/** Writes a batch of replication messages. It is written by hand, as every commit takes four. */
export function writeReplication(to: Outgoing, addressed: Addressed): void {
  const { bytes, names } = to;
  const { batch, stamp = 0 } = addressed.message;
  names.write(bytes, addressed.from);
  names.write(bytes, addressed.to);
  entries.write(to, addressed.message.entries);
  bool.write(to, batch !== undefined);
  if (batch !== undefined) {
    bytes.varint(batch);
    bytes.varint(stamp);
  }
  receipts.write(to, addressed.message.receipts ?? []);
}

export function readReplication(from: Incoming): Addressed {
  const { bytes, names } = from;
  const sender = names.read(bytes);
  const receiver = names.read(bytes);
  const message: Writable<ReplicationMessage> = { entries: entries.read(from) };
  if (bool.read(from)) {
    message.batch = bytes.varint();
    message.stamp = bytes.varint();
  }
  message.receipts = receipts.read(from);
  return { type: "replication", from: sender, to: receiver, message };
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };
