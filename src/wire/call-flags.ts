/** The wire encoding of a call's flags and of its `acks` option. */
import type { OwnAcks, OwnReadFrom, WhenSplit } from "../model/acks.ts";
import type { CallMessage } from "./messages.ts";

export const callFlags = {
  degradedAllowed: 1,
  /**
   * The flag bit for the call option `whenSplit: "serve"`. If neither this bit nor `splitRefuse` is
   * set, the function's own setting applies.
   */
  splitServe: 2,
  splitRefuse: 4,
  order: 8,
  outbox: 16,
  retry: 32,
  session: 64,
  /** The bit for `readFrom: "any"`. Without any read bit, a query reads from the primary. */
  readAny: 128,
  readLinearizable: 256,
  /**
   * The lowest bit of the three-bit field that holds a numeric `readFrom`: the number of replicas
   * to read from, 1 … 7.
   */
  readCount: 512,
  piped: 4096,
  user: 8192,
} as const;

/** The bytes that encode the named `acks`. No partition has this many replicas. */
const acksBytes = { kept: 252, majority: 253, durable: 254, all: 255 } as const;
const acksNames = ["kept", "majority", "durable", "all"] as const;

export function flagsOf({ metadata, degradedAllowed, retry, piped, order }: CallMessage): number {
  return (
    (degradedAllowed ? callFlags.degradedAllowed : 0) |
    splitFlags(metadata.whenSplit) |
    (order === undefined ? 0 : callFlags.order) |
    (metadata.outbox ? callFlags.outbox : 0) |
    (retry ? callFlags.retry : 0) |
    (metadata.inSession ? callFlags.session : 0) |
    readFlags(metadata.readFrom) |
    (piped ? callFlags.piped : 0) |
    (metadata.user === "" ? 0 : callFlags.user)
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

export function acksByte(acks: OwnAcks | undefined): number {
  if (acks === undefined) return 0;
  return typeof acks === "string" ? acksBytes[acks] : Math.min(acks, acksBytes.kept - 1);
}

export function acksOf(byte: number): OwnAcks | undefined {
  if (byte === 0) return undefined;
  return byte < acksBytes.kept ? byte : acksNames[byte - acksBytes.kept];
}
