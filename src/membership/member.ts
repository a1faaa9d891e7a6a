/**
 * A record of the member table: the winning update about a member, and when its status was learned.
 *
 * To add a field, start in `wire/membership-messages.ts`. The compiler then requires its wire
 * encoding and its initial value (`beginning`). Records, updates, digests and change notifications
 * follow from that. Strings and numbers also need a bound in `isSound`.
 */
import type { NodeId } from "../model/ids.ts";
import { isLinkLocal } from "../model/link-local.ts";
import type { MemberIdentity, MemberStatus, MemberUpdate } from "../wire/membership-messages.ts";
import { hashText } from "../model/hash-text.ts";
import { refutationsMax } from "./precedence.ts";

/** The maximum length of a node id, in UTF-16 units. */
const nodeIdLengthMax = 128;

/**
 * A record of the member table. It is immutable, so an old record can be compared with its
 * successor.
 */
export interface Member extends MemberUpdate {
  /** When this node learned the member's status, in milliseconds of the injected clock. */
  readonly statusAt: number;
}

type Changing = Omit<MemberUpdate, keyof MemberIdentity | "refutations" | "from">;

/**
 * The initial values of the member fields that may change while the member's process runs. Digests
 * hash the fields in this order.
 */
const beginning: Changing = { status: "alive", leaving: false, restarts: 0, damped: false };
const changing = Object.keys(beginning) as readonly (keyof Changing)[];

const addressCharsMax = 512;
const zoneCharsMax = 128;
const weightMin = 0.1;
const weightMax = 1000;
/** The cap on a member's count of consecutive restarts. */
export const restartsMax = 15;

/** Whether the member may be running: alive or suspect. */
export function isLive(member: { readonly status: MemberStatus }): boolean {
  return member.status === "alive" || member.status === "suspect";
}

/**
 * Whether the status means that the member's process has ended permanently. "dead" does not,
 * because a member that was wrongly declared dead can refute it.
 */
export function isFinal(status: MemberStatus): boolean {
  return status === "left" || status === "gone";
}

/**
 * Builds the initial "alive" update that node `from` issues about a process that has announced
 * nothing yet.
 */
export function firstStatement(identity: MemberIdentity, from: NodeId): MemberUpdate {
  const { id, boot, address, zone, weight } = identity;
  return { id, boot, address, zone, weight, refutations: 0, ...beginning, from };
}

/**
 * Turns a member record into a membership update for node `teller` to send. "suspect" and "left"
 * updates keep their original author: relaying a suspicion does not confirm it, and only the member
 * itself can say that it left.
 */
export function statementOf({ statusAt: _, ...statement }: Member, teller: NodeId): MemberUpdate {
  const keepsSpeaker = statement.status === "suspect" || statement.status === "left";
  return keepsSpeaker ? statement : { ...statement, from: teller };
}

/**
 * Whether two records of a member differ in a way that matters to users of the member table. A
 * change in the refutation count alone does not.
 */
export function looksDifferent(a: Member, b: Member): boolean {
  return a.boot !== b.boot || changing.some((field) => a[field] !== b[field]);
}

/**
 * A record's 32-bit contribution to the member table's digest. Dead and departed members add
 * nothing: each node forgets them at its own time, and must not relearn them from other nodes.
 */
export function digestPart(member: Member): number {
  if (!isLive(member)) return 0;
  const { id, boot, refutations } = member;
  return hashText([id, boot, refutations, ...changing.map((field) => member[field])].join("\0"));
}

/**
 * Whether a member update's ids, numbers and strings are within bounds, and its address is not
 * link-local. Decoding checks the types; this keeps one bad sender from filling every node's member
 * table.
 */
export function isSound(statement: MemberUpdate): boolean {
  return (
    isText(statement.id, 1, nodeIdLengthMax) &&
    isText(statement.from, 1, nodeIdLengthMax) &&
    isText(statement.address, 0, addressCharsMax) &&
    !isLinkLocal(hostOf(statement.address)) &&
    isText(statement.zone, 0, zoneCharsMax) &&
    isCount(statement.boot, Number.MAX_SAFE_INTEGER) &&
    isCount(statement.refutations, refutationsMax) &&
    isCount(statement.restarts, restartsMax) &&
    statement.weight >= weightMin &&
    statement.weight <= weightMax
  );
}

function isCount(value: number, max: number): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value <= max;
}

function isText(text: string, charsMin: number, charsMax: number): boolean {
  return text.length >= charsMin && text.length <= charsMax;
}

/** The host of a `ws://host:port` or `wss://host:port` address; otherwise "". */
function hostOf(address: string): string {
  return /^wss?:\/\/(.*):\d+$/.exec(address)?.[1] ?? "";
}
