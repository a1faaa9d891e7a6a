/**
 * How the values in a partition's journal entries lie on the disk. Data folders of every release
 * hold these bytes, so a change needs a new tag, and a reader for the old one.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import { chunksOf, lengthOf, type Chunked } from "../../model/chunked.ts";
import { bytesOf } from "../../model/cold-image.ts";
import type { Term } from "../../model/term.ts";
import { readPart, writePart } from "../../wire/record.ts";
import type {
  CopyImage,
  ImageBasis,
  ImageEntity,
  LogEntry,
  Owners,
  PreviousOwners,
  Watermark,
} from "../../wire/replication-messages.ts";

/** Writes and reads one kind of value. A read throws `MalformedBytes`, and may return views of its input. */
export interface Stored<T> {
  write(to: ByteWriter, value: T): void;
  read(from: ByteReader): T;
}

export function optional<T>(of: Stored<T>): Stored<T | undefined> {
  return {
    write(to, value) {
      to.u8(value === undefined ? 0 : 1);
      if (value !== undefined) of.write(to, value);
    },
    read: (from) => (readFlag(from) ? of.read(from) : undefined),
  };
}

function list<T>(of: Stored<T>): Stored<readonly T[]> {
  return {
    write(to, values) {
      to.varint(values.length);
      for (const value of values) of.write(to, value);
    },
    read: (from) => Array.from({ length: from.count(Infinity, 1) }, () => of.read(from)),
  };
}

function readFlag(from: ByteReader): boolean {
  const flag = from.u8();
  if (flag > 1) throw new MalformedBytes("has a flag that is neither 0 nor 1");
  return flag === 1;
}

function readText(from: ByteReader): string {
  return from.string(from.remaining);
}

function writeChunks(to: ByteWriter, bytes: Chunked): void {
  to.varint(lengthOf(bytes));
  for (const chunk of chunksOf(bytes)) to.raw(chunk);
}

const processId: Stored<string> = {
  write(to, id) {
    to.u8(id === "" ? 0 : 1);
    if (id !== "") to.string(id);
  },
  read: (from) => (readFlag(from) ? readText(from) : ""),
};

const processes = list(processId);

export const term: Stored<Term> = {
  write(to, value) {
    to.varint(value.number);
    processId.write(to, value.process);
  },
  read: (from) => ({ number: from.varint(), process: processId.read(from) }),
};

const previousOwners = list<PreviousOwners>({
  write(to, value) {
    processes.write(to, value.processes);
    to.varint(value.position);
    to.u8(value.hasDisks ? 1 : 0);
  },
  read: (from) => ({
    processes: processes.read(from),
    position: from.varint(),
    hasDisks: readFlag(from),
  }),
});

export const owners: Stored<Owners> = {
  write(to, value) {
    processes.write(to, value.processes);
    to.varint(value.position);
    previousOwners.write(to, value.previous);
  },
  read: (from) => ({
    processes: processes.read(from),
    position: from.varint(),
    previous: previousOwners.read(from),
  }),
};

export const watermark: Stored<Watermark> = {
  write(to, value) {
    to.varint(value.time);
    to.varint(value.deliveryDeadline);
  },
  read: (from) => ({ time: from.varint(), deliveryDeadline: from.varint() }),
};

export const entities = list<ImageEntity>({
  write(to, value) {
    to.string(value.name);
    writeChunks(to, bytesOf(value.image));
  },
  read: (from) => ({ name: readText(from), image: from.bytes() }),
});

export const log = list<LogEntry>({
  write(to, value) {
    to.varint(value.position);
    writePart(to, value.commit);
  },
  read: (from) => ({ position: from.varint(), commit: readPart(from) }),
});

const basis = optional<ImageBasis>({
  write(to, value) {
    term.write(to, value.synced);
    to.varint(value.position);
    to.varint(value.committed);
  },
  read: (from) => ({ synced: term.read(from), position: from.varint(), committed: from.varint() }),
});

/** A copy without its notes, which stand before its entry. */
export const copy: Stored<CopyImage> = {
  write(to, value) {
    to.string(value.genesis);
    term.write(to, value.synced);
    to.varint(value.position);
    to.varint(value.committed);
    owners.write(to, value.owners);
    to.varint(value.newIncarnation);
    watermark.write(to, value.watermark);
    to.varint(value.watermark.position);
    entities.write(to, value.entities);
    log.write(to, value.log);
    basis.write(to, value.from);
  },
  read: (from) => ({
    genesis: readText(from),
    synced: term.read(from),
    position: from.varint(),
    committed: from.varint(),
    owners: owners.read(from),
    newIncarnation: from.varint(),
    watermark: { ...watermark.read(from), position: from.varint() },
    entities: entities.read(from),
    log: log.read(from),
    notes: [],
    from: basis.read(from),
  }),
};
