/**
 * Encodes the log positions that a session has seen as a token that can be passed on. It only uses
 * characters that need no escaping in URLs, headers and cookies (RFC 3986, "unreserved"):
 *
 *     1 . partition count . process ~ process … . entry ~ entry …
 *     entry: partition-process-term-position
 *
 * Numbers are in base 36, and the listed process ids are in base64url. An entry gives its partition
 * as the difference from the previous entry's, and its process as an index into the list. Each
 * entry takes about eight characters. The code is kept small, because browsers load it with the
 * client.
 *
 * The list of processes may hold marks. It
 * begins with `*` if the token is partial. An entry is not `settled` if a `?` comes just before its process.
 */
import { LatticeError } from "../model/error.ts";
import type { PartitionId } from "../model/ids.ts";
import { clientLimits } from "../model/client-limits.ts";
import type { LogPosition } from "../model/log-position.ts";

export interface SessionToken {
  /** The partition count of the cluster that the token is from. */
  readonly partitionCount: number;
  readonly positions: Map<PartitionId, LogPosition>;
  /** Whether the token leaves out what the session's searches have seen. */
  readonly isPartial: boolean;
  /** The partitions that were called, and whose positions cover all that the session has seen there. */
  readonly settled: Set<PartitionId>;
}

const version = "1";
const base = 36;
/** A token without positions, from no cluster. */
export const emptyToken = "1.0..";

export function writeToken({
  partitionCount,
  positions,
  isPartial,
  settled,
}: SessionToken): string {
  const processes = isPartial ? ["*"] : [];
  let before = 0;
  const written = [...positions]
    .sort(([a], [b]) => a - b)
    .map(([partition, { term, position }]) => {
      const isSettled = settled.has(partition);
      let place = processes.findIndex(
        (name, at) => name === term.process && (processes[at - 1] !== "?") === isSettled,
      );
      if (place < 0) {
        if (!isSettled) processes.push("?");
        place = processes.push(term.process) - 1;
      }
      const numbers = [partition - before, place, term.number, position];
      before = partition;
      return numbers.map((number) => number.toString(base)).join("-");
    });
  const names = processes.map(toText).join("~");
  return [version, partitionCount.toString(base), names, written.join("~")].join(".");
}

/**
 * Parses a session token.
 * @throws LatticeError `invalid_argument` for anything but a token of this version
 */
export function readToken(text: string): SessionToken {
  const positions = new Map<PartitionId, LogPosition>();
  const settled = new Set<PartitionId>();
  try {
    const [first, count = "", names = "", written = "", ...rest] = text.split(".");
    demand(first === version && rest.length === 0 && text.length <= clientLimits.tokenLengthMax);
    const partitionCount = toNumber(count);
    const processes = partsOf(names).map(fromText);
    let partition = 0;
    for (const entry of partsOf(written)) {
      const [distance, place, number, position, ...more] = entry.split("-").map(toNumber);
      const process = processes[place ?? -1];
      demand(process !== undefined && position !== undefined && more.length === 0);
      partition += distance!;
      demand(partition < partitionCount);
      if (processes[place! - 1] !== "?") settled.add(partition);
      positions.set(partition, {
        term: { number: number!, process: process! },
        position: position!,
      });
    }
    return { partitionCount, positions, isPartial: processes[0] === "*", settled };
  } catch (cause) {
    const message = "this is not a session token: use what client.token() returned";
    throw new LatticeError("invalid_argument", message, { cause });
  }
}

function demand(holds: boolean): void {
  if (!holds) throw new Error("it is damaged");
}

function partsOf(text: string): string[] {
  return text === "" ? [] : text.split("~");
}

function toNumber(text: string): number {
  const number = parseInt(text, base);
  demand(number.toString(base) === text && Number.isSafeInteger(number));
  return number;
}

/** Encodes a name as base64url, using `btoa`, which browsers and Node.js both have. */
function toText(name: string): string {
  return btoa(encodeURIComponent(name))
    .replaceAll("=", "")
    .replaceAll("+", "-")
    .replaceAll("/", "_");
}

function fromText(text: string): string {
  return decodeURIComponent(atob(text.replaceAll("-", "+").replaceAll("_", "/")));
}
