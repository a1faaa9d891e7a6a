/** `head.json`, the only object that is ever replaced. Whoever last swapped it owns the prefix. */
import { decodeUtf8, textEncoder } from "../../../codec/utf8.ts";
import { isRecord } from "../../../definition/checks/options.ts";
import { LatticeError } from "../../../model/error.ts";
import type { ProcessId } from "../../../model/ids.ts";
import { storedFormats } from "../../../model/version.ts";
import { currentHead } from "../../../old-formats/bucket.ts";
import type { Stamp } from "../../../runtime/keeper.ts";
import { dateOf } from "./dating.ts";
import { instantNameOf } from "./instant.ts";

export const headKey = "head.json";

export interface Head {
  /** The format of the newest instant, so that an earlier release stops before it claims the head. */
  readonly format: number;
  readonly cluster: string;
  readonly partitionCount: number;
  /** The number of clusters that have owned the prefix, one after the other. */
  readonly generation: number;
  /** The id of the cluster that owns the prefix now. */
  readonly genesis: string;
  /** The addresses of that cluster's nodes. */
  readonly members: readonly string[];
  /** Whether that cluster has stopped in order, so that the next need not wait. */
  readonly isClosed: boolean;
  /** Whether it is stopping, and answers calls only once they are saved. A takeover then loses none. */
  readonly isStopping?: boolean | undefined;
  /** Whether its nodes have data folders, which may be newer than the bucket. */
  readonly hasDisks: boolean;
  /** The URL that the cluster was copied from, if any. */
  readonly copyOf?: string | undefined;
  /** The time that was asked for when it was copied, if any. */
  readonly copyAt?: number | undefined;
  /** The time at which a held copy stands, or 0. */
  readonly heldAt: number;
  /** The date of the instant that was copied, which users see in place of `heldAt`. */
  readonly heldDate?: number | undefined;
  /** The key of the newest instant. Naming an instant here commits it. */
  readonly instant?: string | undefined;
  /** The `at` and `shiftMs` of the oldest instant that is kept. */
  readonly oldestAt?: number | undefined;
  readonly oldestShiftMs?: number | undefined;
  /** The time from which the next sweep is counted (`sweep-time.ts`), or 0. */
  readonly sweptAt: number;
  /** How long instants are kept, as a coordinator was last told. */
  readonly keepMs?: number | undefined;
  /** The cluster that owns the prefix. A head of bucket format 1 may lack it. */
  readonly owner?: Owner | undefined;
  /** The id of an earlier cluster whose failed data folders this one has started without. */
  readonly outlived?: string | undefined;
  /** The process that asks the cluster to hand the prefix over, or for which it has closed the head. */
  readonly successor?: ProcessId | undefined;
  /** In a folder below `aside/`: the key of the prefix's instant that a start may replace with this state. */
  readonly follows?: string | undefined;
  /** In such a folder: whether a cluster has started from this state. */
  readonly isLoaded?: boolean | undefined;
  /** Differs in every version, so that each renewal can be seen. */
  readonly serial: string;
}

/** What tells the cluster that owns a prefix from strangers, and from its own clones. */
export interface Owner {
  readonly genesis: string;
  readonly salt: string;
  /** One for each of the cluster's secrets. */
  readonly fingerprints: readonly string[];
  /** The process that wrote this record. */
  readonly writer: ProcessId;
  /** The latest stamp in the data folder of each node. */
  readonly stamps: readonly Stamp[];
}

/** The dates of the oldest and the newest instant, or 0 if there is none. */
export function keptRangeOf(head: Head | undefined): { oldestAt: number; newestAt: number } {
  const { oldestAt: at = 0, oldestShiftMs: shiftMs, instant = "" } = head ?? {};
  return {
    oldestAt: dateOf({ at, shiftMs }),
    newestAt: dateOf(instantNameOf(instant) ?? { at: 0 }),
  };
}

export function encodeHead(head: Head): Uint8Array {
  return textEncoder.encode(`${JSON.stringify(head, undefined, 2)}\n`);
}

/**
 * @param url names the prefix in errors
 * @throws LatticeError `failed_precondition` if it is damaged or from a later version
 */
export function decodeHead(bytes: Uint8Array, url: string): Head {
  const head = parsed(bytes);
  if (
    isRecord(head) &&
    typeof head["format"] === "number" &&
    head["format"] > storedFormats.bucket
  ) {
    throw new LatticeError(
      "failed_precondition",
      `${url} was written by a later version of latticework (format ${head["format"]}, this one ` +
        `knows ${storedFormats.bucket}): upgrade this node`,
    );
  }
  if (isHead(head)) return currentHead(head);
  throw new LatticeError(
    "failed_precondition",
    `${url}/${headKey} is damaged, or belongs to another program. If the prefix holds instants, ` +
      `start a copy with --from ${url} --at TIME and another --bucket`,
  );
}

function parsed(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes, 0, bytes.length));
  } catch {
    return undefined;
  }
}

const fieldTypes = {
  format: "number",
  cluster: "string",
  partitionCount: "number",
  generation: "number",
  genesis: "string",
  isClosed: "boolean",
  hasDisks: "boolean",
  heldAt: "number",
  sweptAt: "number",
  serial: "string",
};

function isHead(head: unknown): head is Head {
  if (!isRecord(head) || !Array.isArray(head["members"])) return false;
  // Each of these is written with the other, so damage to a name cannot make a bucket look empty.
  const hasInstant = typeof head["instant"] === "string";
  if (hasInstant !== (typeof head["oldestAt"] === "number")) return false;
  const { owner, successor = "" } = head;
  if (typeof successor !== "string" || (owner !== undefined && !isOwner(owner))) return false;
  return Object.entries(fieldTypes).every(([name, type]) => typeof head[name] === type);
}

function isOwner(owner: unknown): boolean {
  if (!isRecord(owner) || typeof owner["salt"] !== "string") return false;
  const { fingerprints, stamps } = owner;
  return Array.isArray(fingerprints) && Array.isArray(stamps) && stamps.every(isRecord);
}
