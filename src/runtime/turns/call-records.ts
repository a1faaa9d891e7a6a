/** What a key remembers of a protected call, so that a retry is answered as the first run was. */
import type { Acks } from "../../model/acks.ts";
import { isLastingName, lastingMark, type CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import type { DedupeLookup } from "../../state/envelope/dedupe.ts";
import { callDigest, okOutcome, type Outcome } from "../../state/envelope/outcome.ts";
import {
  askPrefix,
  identityOf,
  numberOf,
  numberText,
  parseAskPath,
  recordPathOf,
  siblingPrefix,
  type AskPath,
} from "./ask-path.ts";
import {
  comesUntil,
  endsAheadMsMax,
  isBackgroundAsk,
  renewalMs,
  untoldAskMs,
} from "./retention.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn } from "./turn.ts";

/** Marks the path of the record that holds a call's `acks`. No nested call has such a path. */
const acksMark = "!";
/** These begin the path of a fence, and end it if the call had effects further down. */
const fenceMark = "~";
const effectsMark = "+";
const keyFenceMark = `${fenceMark}=`;

/** The record that a repeated call has found. */
export interface FoundRecord extends Pick<EndedCall, "outcome" | "until"> {
  readonly name: CallName;
}

/** The name under which a turn's call is recorded when it runs. */
function newName({ askPath, request: { metadata } }: Turn): CallName {
  return askPath === undefined ? metadata : withPath(metadata, recordPathOf(askPath));
}

function withPath({ caller, number, endsAt }: CallName, path: string): CallName {
  return { caller, number, path, endsAt };
}

/**
 * Returns the name under which a key would have recorded a turn's call. If an earlier run of the asking
 * handler has made another ask in its place, this is the name of that one.
 */
export function recordedName(turn: Turn, entity: Entity): CallName {
  const { metadata } = turn.request;
  if (metadata.path === "" && metadata.number !== 0) return metadata;
  // Most asks are the first of their root call to reach their key.
  if (countBelow(turn, entity, "") === 0) return metadata;
  const { askPath } = turn;
  const path =
    askPath === undefined ? plainPath(turn, entity) : recordedPath(turn, entity, askPath);
  return path === undefined ? metadata : withPath(metadata, path);
}

function plainPath(turn: Turn, entity: Entity): string | undefined {
  const { metadata } = turn.request;
  if (metadata.path !== "") return recordsAt(turn, entity, metadata.path)[0];
  if (findRecord(turn, entity, metadata).type !== "new") return undefined;
  return fencePath(turn, entity, keyFenceMark, metadata.endsAt);
}

function recordedPath(turn: Turn, entity: Entity, ask: AskPath): string | undefined {
  const own =
    pathsBelow(turn, entity, identityOf(ask))[0] ??
    (ask.runAt === 0 ? undefined : fencePath(turn, entity, fenceMark + identityOf(ask), ask.runAt));
  if (own !== undefined || ask.rank === 0) return own;
  const byPosition = positionPath(turn, entity, ask);
  if (byPosition !== undefined) return byPosition;
  const prefix = siblingPrefix(ask);
  if (countBelow(turn, entity, prefix) < ask.rank) return undefined;
  return pathsBelow(turn, entity, prefix).find((path) => {
    const other = parseAskPath(path);
    return other.ordinal === ask.ordinal && other.digest !== ask.digest;
  });
}

/** Finds an ask among the records that version 0.6.0 has stored under positions alone, such as `2.1`. */
function positionPath(turn: Turn, entity: Entity, ask: AskPath): string | undefined {
  if (countBelow(turn, entity, "") === countBelow(turn, entity, askPrefix)) return undefined;
  const { metadata } = turn.request;
  const isSame = (path: string): boolean => {
    const known = findRecord(turn, entity, withPath(metadata, path));
    return known.type === "hit" && numberText(known.digest) === ask.digest;
  };
  return "123456789"
    .split("")
    .flatMap((digit) => pathsBelow(turn, entity, digit))
    .filter((path) => /^[\d.]+$/.test(path) && path.split(".").length === metadata.chain.length)
    .filter(isSame)
    .sort((a, b) => a.localeCompare(b, "en", { numeric: true }))[ask.repeat - 1];
}

/** Whether the handler that has made a turn's call stores the answer itself, if that changes nothing. */
export function isJournaled({ askPath }: Turn): boolean {
  return askPath !== undefined && askPath.runAt > 0;
}

/**
 * Returns a *fence*: the record of a journaled call that has committed nothing. It keeps the attempts that are
 * still on their way from taking effect after this answer, but a later run of the asking handler passes it.
 */
export function fenceOf(turn: Turn, outcome: Outcome, hadEffects: boolean): EndedCall {
  const { metadata } = turn.request;
  const { runAt } = turn.askPath!;
  const path = `${fenceMark}${turn.identity}${numberText(runAt)}${hadEffects ? effectsMark : ""}`;
  const record = recordOf(turn, outcome, withPath(metadata, path));
  return { ...record, caller: dedupeName(turn), until: metadata.endsAt };
}

/**
 * Returns the fence for the failure of a call with an idempotency key. A new call with that key ends
 * later, and so passes it.
 * @param leftMs the time until the call's deadline, for which attempts over HTTP may still be given an end
 */
export function keyFenceOf(turn: Turn, outcome: Outcome, leftMs: number): EndedCall {
  const { metadata } = turn.request;
  const path = keyFenceMark + numberText(Math.ceil(metadata.endsAt + leftMs));
  return recordOf(turn, outcome, withPath(metadata, path));
}

/** Returns the path of a fence with this prefix whose time is `at` or later. */
function fencePath(turn: Turn, entity: Entity, prefix: string, at: number): string | undefined {
  return pathsBelow(turn, entity, prefix).find((path) => numberOf(path.slice(prefix.length)) >= at);
}

export function isFence({ path }: CallName): boolean {
  return path.startsWith(fenceMark);
}

/** Whether a record is the fence of a call that has failed after effects on other keys. */
export function tellsOfEffects(name: CallName): boolean {
  return isFence(name) && name.path.endsWith(effectsMark);
}

/** Returns the paths of a key's records of asks with a full path that were made at a position. */
export function recordsAt(turn: Turn, entity: Entity, position: string): string[] {
  const end = `/${position}`;
  return pathsBelow(turn, entity, askPrefix).filter((path) => path.endsWith(end));
}

function pathsBelow(turn: Turn, { dedupe }: Entity, prefix: string): string[] {
  const { number } = turn.request.metadata;
  return namesOf(turn).flatMap((name) => dedupe.pathsBelow(name, number, prefix));
}

function countBelow(turn: Turn, { dedupe }: Entity, prefix: string): number {
  const { number } = turn.request.metadata;
  return namesOf(turn).reduce((sum, name) => sum + dedupe.countBelow(name, number, prefix), 0);
}

/** The names in the dedupe table that the records of a turn's call may have. */
function namesOf(turn: Turn): string[] {
  const { metadata } = turn.request;
  const name = dedupeName(turn);
  return isBackgroundAsk(metadata) ? [lastingName(metadata.caller, rootOf(turn)), name] : [name];
}

/**
 * Returns the record of a turn's call.
 * @param call the name of a record that it has already, or of a note about the call
 */
export function recordOf(turn: Turn, outcome: Outcome, call: CallName = newName(turn)): EndedCall {
  const { received, settled, operation, input, metadata } = turn.request;
  const { number, path } = call;
  const isLasting = isBackgroundAsk(call);
  const caller = isLasting ? lastingName(call.caller, rootOf(turn)) : dedupeName(turn, call);
  const digest = callDigest(operation, input, metadata.principal);
  const until = isLasting ? call.endsAt + untoldAskMs : comesUntil(call);
  return { caller, number, path, received, settled, until, digest, outcome };
}

/** Returns the record of a note about a turn's call, without its content. */
export function noteRecordOf(
  turn: Turn,
  name: CallName & { readonly settled: number },
): Omit<EndedCall, "outcome"> {
  const { number, path, settled } = name;
  const isLasting = isBackgroundAsk(name);
  const caller = isLasting ? lastingName(name.caller, rootOf(turn)) : dedupeName(turn, name);
  const until = isLasting ? name.endsAt + untoldAskMs : comesUntil(name);
  return { caller, number, path, received: settled, settled, until, digest: 0 };
}

/** Looks up the record of a turn's call, or a note about it. */
export function findRecord(turn: Turn, { dedupe }: Entity, call: CallName): DedupeLookup {
  if (isBackgroundAsk(call)) {
    const known = dedupe.lookup(lastingName(call.caller, rootOf(turn)), call, turn.request);
    if (known.type !== "new") return known;
  }
  return dedupe.lookup(dedupeName(turn, call), call, turn.request);
}

/**
 * Returns the name under which a call is deduplicated: its caller id or its idempotency key. Keys
 * are prefixed so that they collide neither with caller ids nor with other principals' keys.
 */
export function dedupeName(
  { request }: Turn,
  { caller, number }: CallName = request.metadata,
): string {
  if (number !== 0) return caller;
  const { principal } = request.metadata;
  return principal === "" ? `=${caller}` : `=${principal}\n${caller}`;
}

/**
 * Returns the name for the lasting records of the asks below a send or trigger. It includes the key
 * that runs that handler, because only the sends to one key end in the order of their numbers.
 */
export function lastingName(caller: string, root: EntityName): string {
  return `${lastingMark}${caller}\n${root}`;
}

/** Whether a record is a lasting one that nothing had ended at the cluster time `now`. */
export function isUnended({ caller, until }: EndedCall, now: number): boolean {
  // A notice leaves a record a few minutes.
  return isLastingName(caller) && until > now + endsAheadMsMax;
}

/** The key whose handler has begun a turn's chain of calls. */
export function rootOf({ name, request }: Turn): EntityName {
  return request.metadata.chain[0] ?? name;
}

/** Returns the record anew if a repeated ask needs it for longer, or under another name. */
export function renewalOf(
  turn: Turn,
  { dedupe }: Entity,
  known: FoundRecord,
): EndedCall | undefined {
  if (turn.request.metadata.chain.length === 0 || known.outcome.type !== "ok") return undefined;
  if (isFence(known.name)) return undefined;
  const record = recordOf(turn, known.outcome, known.name);
  return record.until > known.until + renewalMs || !dedupe.knows(record.caller)
    ? record
    : undefined;
}

/**
 * Returns a second record for a call whose other keys have made its `acks` stricter. A retry runs no
 * handler, so it could not find that out. The record looks like that of a nested call, and ends like one.
 */
export function acksRecordOf(turn: Turn, services: TurnServices): EndedCall {
  const record = recordOf(turn, okOutcome(services.values.encode(turn.acks)));
  return { ...record, path: acksPathOf(record.path) };
}

function acksPathOf(path: string): string {
  return path.startsWith(askPrefix) ? acksMark + path : path + acksMark;
}

/** Returns the `acks` that the first run of a repeated call has recorded, if it has. */
export function recordedAcks(
  turn: Turn,
  entity: Entity,
  name: CallName,
  { values }: TurnServices,
): Acks | undefined {
  const known = findRecord(turn, entity, withPath(name, acksPathOf(name.path)));
  if (known.type !== "hit" || known.outcome.type !== "ok") return undefined;
  return values.decode(known.outcome.value) as Acks;
}
