/** What a call says in single bits, and its number of copies: as they cross the network. */
import type { Acks, OwnReadFrom, WhenSplit } from "../model/acks.ts";
import type { CallMessage } from "./messages.ts";

export const callFlags = {
  degradedAllowed: 1,
  /** `whenSplit`: neither bit if the function's own holds. */
  splitServe: 2,
  splitRefuse: 4,
  outbox: 16,
  retry: 32,
  session: 64,
  /** `readFrom`, "primary" without any of them. */
  readAny: 128,
  readLinearizable: 256,
  /** Times a number of owners, 1 … 7, in three bits. */
  readCount: 512,
  piped: 4096,
} as const;

/** The number of copies that stands for all owners; 0: as set by the function. */
const allOwners = 255;
/** Stands for a majority of disks. No partition has so many owners. */
const onDisk = 254;

export function flagsOf({ metadata, degradedAllowed, retry, piped }: CallMessage): number {
  return (
    (degradedAllowed ? callFlags.degradedAllowed : 0) |
    splitFlags(metadata.whenSplit) |
    (metadata.outbox ? callFlags.outbox : 0) |
    (retry ? callFlags.retry : 0) |
    (metadata.inSession ? callFlags.session : 0) |
    readFlags(metadata.readFrom) |
    (piped ? callFlags.piped : 0)
  );
}

function splitFlags(whenSplit: WhenSplit | undefined): number {
  if (whenSplit === undefined) return 0;
  return whenSplit === "serve" ? callFlags.splitServe : callFlags.splitRefuse;
}

function readFlags(readFrom: OwnReadFrom): number {
  if (readFrom === "primary") return 0;
  if (readFrom === "any") return callFlags.readAny;
  return readFrom === "linearizable" ? callFlags.readLinearizable : readFrom * callFlags.readCount;
}

export function whenSplitOf(flags: number): WhenSplit | undefined {
  if ((flags & callFlags.splitServe) !== 0) return "serve";
  return (flags & callFlags.splitRefuse) === 0 ? undefined : "refuse";
}

export function readFromOf(flags: number): OwnReadFrom {
  const count = (flags >>> 9) & 7;
  if (count > 0) return count as OwnReadFrom;
  if ((flags & callFlags.readAny) !== 0) return "any";
  return (flags & callFlags.readLinearizable) === 0 ? "primary" : "linearizable";
}

export function acksByte(acks: Acks | undefined): number {
  if (acks === undefined) return 0;
  if (acks === "all") return allOwners;
  return acks === "durable" ? onDisk : Math.min(acks, onDisk - 1);
}

export function acksOf(byte: number): Acks | undefined {
  if (byte === 0) return undefined;
  if (byte === allOwners) return "all";
  return byte === onDisk ? "durable" : byte;
}
