/**
 * Encodes the log positions that a session has seen as a token that can be passed on. It only uses
 * characters that need no escaping in URLs, headers and cookies (RFC 3986, "unreserved"):
 *
 *     1 . partition count . process ~ process … . entry ~ entry …
 *     entry: partition-process-term-position
 *
 * Numbers are in base 36, and the listed process ids are in base64url. An entry gives its partition
 * as the difference from the previous entry's, and its process as an index into the list. Each
 * entry takes about eight characters. A *partial* token lacks some of its session's positions, and says
 * so by listing the process `*`, which older versions ignore. The code is kept small, because browsers load it with the
 * client.
 */
import { LatticeError } from "../model/error.ts";
import type { PartitionId } from "../model/ids.ts";
import { limits } from "../model/limits.ts";
import type { LogPosition } from "../model/log-position.ts";

export interface SessionToken {
  /** The partition count of the cluster that the token is from. */
  readonly partitionCount: number;
  /** The positions, those that were seen last at the end. */
  readonly positions: ReadonlyMap<PartitionId, LogPosition>;
  /** Whether the session has also seen partitions that are not listed. */
  readonly isPartial: boolean;
}

const version = "1";
const base = 36;
const partialMark = "*";

/** Writes a token that fits into a cookie. If need be, it leaves out the positions that were seen first. */
export function writeToken({ partitionCount, positions, isPartial }: SessionToken): string {
  const processes = isPartial ? [partialMark] : [];
  let before = 0;
  const written = [...positions]
    .sort(([a], [b]) => a - b)
    .map(([partition, { term, position }]) => {
      let place = processes.indexOf(term.process);
      if (place < 0) place = processes.push(term.process) - 1;
      const numbers = [partition - before, place, term.number, position];
      before = partition;
      return numbers.map((number) => number.toString(base)).join("-");
    });
  const names = processes.map(toText).join("~");
  const text = [version, partitionCount.toString(base), names, written.join("~")].join(".");
  if (text.length <= limits.writtenTokenLengthMax) return text;
  const newer = new Map([...positions].slice(positions.size / 2 + 1));
  return writeToken({ partitionCount, positions: newer, isPartial: true });
}

/**
 * Parses a session token.
 * @throws LatticeError `invalid_argument` for anything but a token of this version
 */
export function readToken(text: string): SessionToken {
  const positions = new Map<PartitionId, LogPosition>();
  try {
    const [first, count = "", names = "", written = "", ...rest] = text.split(".");
    demand(first === version && rest.length === 0 && text.length <= limits.tokenLengthMax);
    const partitionCount = toNumber(count);
    const processes = partsOf(names).map(fromText);
    let partition = 0;
    for (const entry of partsOf(written)) {
      const [distance, place, number, position, ...more] = entry.split("-").map(toNumber);
      const process = processes[place ?? -1];
      demand(process !== undefined && position !== undefined && more.length === 0);
      partition += distance!;
      demand(partition < partitionCount);
      positions.set(partition, {
        term: { number: number!, process: process! },
        position: position!,
      });
    }
    return { partitionCount, positions, isPartial: processes[0] === partialMark };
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
