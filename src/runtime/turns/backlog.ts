/**
 * The work that waits for the event loop, and the order in which it is done.
 *
 * - Functions share the time equally: the one that has used least is next (start-time fair queueing;
 *   Goyal, Vin, Cheng 1996).
 * - Indexing counts as one more function, and so do the commits of transactions. All
 *   watched queries together count as a quarter of one.
 * - A function finishes what it has begun before it begins more. Asks count as work of the function
 *   at the root of their chain, so that it begins calls no faster than their asks are served.
 * - Then its callers, its background work and its released keys take turns.
 * - Each key keeps its order of arrival: a call whose turn has come passes it to the oldest call
 *   that waits for the same key.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { DueQueue, notQueued, type QueueItem } from "../scheduler/due-queue.ts";
import { LinkedList, type Link } from "../scheduler/linked-list.ts";
import { entityOf } from "./call-chain.ts";
import type { EntityQueue } from "./entity-queue.ts";
import { allowedMsOf, isAsHurried } from "./load-shedder.ts";
import { isPartOfCall, isUnattended, isWatched } from "./turn-request.ts";
import type { Turn } from "./turn.ts";

/** A turn to begin, a released key whose next turn may begin, or a callback. */
export type Work = Turn | EntityQueue | (() => void);

/** The shares that the node has beside those of functions. */
export type OwnShare = "(watches)" | "(indexes)" | "(commits)";

/** The time of watches counts this many times, because one late run makes up for all that it skipped. */
const watchesCostFactor = 4;
/** The estimated memory of a waiting call besides its input. */
const callHeapBytes = 1_024;
/**
 * The bounds of what one piece of work is charged. Functions take turns even if the clock stands
 * still, and none pays for a pause of the whole process.
 */
const chargeMs = { min: 0.001, max: 25 } as const;
/** A caller's pace is known after `min` calls, and is the mean of about the last `max`. */
const paceCalls = { min: 32, max: 256 } as const;
/** So many late calls show that their caller asks for too much, however short their timeouts were. */
const lateCallsMin = 32;
/** A longer gap between two calls counts as this long, because it may be a single stall. */
const paceMsMax = 100;
/** An empty backlog forgets its functions if it knows more than this many. */
const idleSharesMax = 1_024;

export class Backlog {
  readonly #shares = new Map<string, Share>();
  readonly #active = new DueQueue<Share>();
  readonly #keys = new TransientMap<EntityName, LinkedList<Turn>>();
  #filedCount = 0;
  /** The function whose work was taken last, and the time that it had used until then. */
  #current: Share | undefined = undefined;
  #virtualMs = 0;
  /** A turn that is the only work, as a send often is. It is filed only if more work comes. */
  #lone: Turn | undefined = undefined;
  #heapBytes = 0;
  #heldCount = 0;

  /** Whether there is no work to take. The work of a held function does not count. */
  get isEmpty(): boolean {
    return this.#lone === undefined && this.#active.length === 0;
  }

  /** The number of turns that wait here. */
  get turnCount(): number {
    return this.#lone === undefined ? this.#filedCount : 1;
  }

  /** The estimated memory of those turns. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Adds a turn that has not begun. It must have its `openId`. */
  add(turn: Turn): void {
    this.#heapBytes += heapBytesOf(turn);
    this.#fileLone();
    if (this.isEmpty && this.#heldCount === 0) this.#lone = turn;
    else this.#file(turn);
  }

  #fileLone(): void {
    if (this.#lone !== undefined) this.#file(this.#lone);
    this.#lone = undefined;
  }

  #file(turn: Turn): void {
    const { request, operation } = turn;
    const share = this.#shareOf(shareNameOf(turn));
    const isRest = request.continuesSeries === true && this.#keys.get(turn.name) === undefined;
    const goesFirst = isRest || isPartOfCall(request) || operation.isUrgent === true;
    const caller = goesFirst || isInBackground(turn) ? undefined : share.lineOf(callerOf(turn));
    const list: LinkedList<Work> = caller?.turns ?? (goesFirst ? share.begun : share.background);
    const isUnordered = goesFirst || turn.isStateless || isWatched(request);
    const key = isUnordered ? undefined : this.#keyOf(turn.name);
    turn.place = new Place(turn, { share, caller, list, key });
    this.#filedCount += 1;
    this.#count(share, 1);
  }

  /** Adds a callback that continues a running turn. */
  addRest(turn: Turn, goOn: () => void): void {
    this.#fileLone();
    const share = this.#shareOf(shareNameOf(turn));
    share.begun.push(goOn);
    this.#count(share, 1);
  }

  addOwn(name: OwnShare, work: () => void): void {
    this.#fileLone();
    const share = this.#shareOf(name);
    share.background.push(work);
    this.#count(share, 1);
  }

  addReleased(queue: EntityQueue, functionName: string): void {
    this.#fileLone();
    const share = this.#shareOf(functionName);
    share.released.push(queue);
    this.#count(share, 1);
  }

  /** Removes a turn, if it waits here. */
  remove(turn: Turn): void {
    this.#fileLone();
    const { place } = turn;
    if (!(place instanceof Place)) return;
    const { share, caller, list, link, key, keyLink } = place;
    turn.place = undefined;
    this.#filedCount -= 1;
    list.remove(link);
    key?.remove(keyLink!);
    if (key?.length === 0) this.#keys.delete(turn.name);
    if (caller?.turns.length === 0) share.close(caller);
    this.#heapBytes -= heapBytesOf(turn);
    this.#count(share, -1);
  }

  /** Removes and returns the work that is next. There must be some. */
  take(now: number): Work {
    const lone = this.#lone;
    if (lone !== undefined) {
      this.#lone = this.#current = undefined;
      this.#heapBytes = 0;
      return lone;
    }
    const share = this.#active.first!;
    this.#current = share;
    this.#virtualMs = share.wakeAt;
    const list = share.nextList();
    const work = list.first!;
    if (!("request" in work)) {
      list.shift();
      this.#count(share, -1);
      return work;
    }
    const turn = (work.place as Place).key?.first ?? work;
    (turn.place as Place).caller?.advanced(now);
    this.remove(turn);
    return turn;
  }

  /** Charges the time that the work taken last has needed to its function. */
  charge(ms: number): void {
    const share = this.#current;
    if (share === undefined) return;
    this.#active.remove(share);
    share.wakeAt += share.costFactor * Math.min(chargeMs.max, Math.max(chargeMs.min, ms));
    this.#count(share, 0);
    const isIdle = this.isEmpty && this.#heldCount === 0;
    if (isIdle && this.#shares.size > idleSharesMax) this.#shares.clear();
  }

  /** Holds back the work of a turn's function, until the returned function is called. */
  hold(turn: Turn): () => void {
    this.#fileLone();
    const share = this.#shareOf(shareNameOf(turn));
    const change = (by: 1 | -1): void => {
      this.#heldCount += by;
      share.holdCount += by;
      this.#count(share, 0);
    };
    change(1);
    return () => change(-1);
  }

  /** Whether a call waits here that later calls of the key must not overtake. */
  hasCallFor(name: EntityName): boolean {
    return this.#lone?.name === name || (this.#keys.size > 0 && this.#keys.get(name) !== undefined);
  }

  isHeld(turn: Turn): boolean {
    return this.#heldCount > 0 && this.#shareOf(shareNameOf(turn)).holdCount > 0;
  }

  /**
   * Notes that a turn has waited too long. That shows that its caller asks for too much, unless older
   * calls still wait: then the turn only had a shorter timeout.
   */
  noteOverdue(turn: Turn): void {
    const caller = this.#lineIfAny(turn);
    if (caller === undefined || turn.openId > caller.turns.first!.openId) return;
    const showsOverload = ++caller.lateCount >= lateCallsMin;
    caller.lateAllowedMs = showsOverload
      ? Infinity
      : Math.max(caller.lateAllowedMs, allowedMsOf(turn));
  }

  /**
   * Estimates how long a new turn would wait. It is 0 until a call of the same caller, with as much
   * time, has waited too long, or many have, because the pace of a burst says too little about its rest.
   */
  expectedWaitMs(turn: Turn): number {
    const caller = this.#lineIfAny(turn);
    if (caller === undefined || !isAsHurried(allowedMsOf(turn), caller.lateAllowedMs)) return 0;
    return caller.expectedWaitMs;
  }

  #lineIfAny(turn: Turn): CallerLine | undefined {
    return this.#shares.get(shareNameOf(turn))?.lines.get(callerOf(turn));
  }

  /** Changes the amount of a function's work, and lines the function up if it can go on. */
  #count(share: Share, change: 1 | 0 | -1): void {
    share.workCount += change;
    if (share.workCount === 0 || share.holdCount > 0) this.#active.remove(share);
    else if (share.queueIndex === notQueued) {
      // A function saves up no time while it is idle.
      share.wakeAt = Math.max(share.wakeAt, this.#virtualMs);
      this.#active.add(share);
    }
  }

  #shareOf(functionName: string): Share {
    let share = this.#shares.get(functionName);
    if (share === undefined) this.#shares.set(functionName, (share = new Share(functionName)));
    return share;
  }

  #keyOf(name: EntityName): LinkedList<Turn> {
    let key = this.#keys.get(name);
    if (key === undefined) this.#keys.set(name, (key = new LinkedList()));
    return key;
  }
}

export function heapBytesOf({ request }: Turn): number {
  return callHeapBytes + request.input.length;
}

/** Where a turn waits: in one list of its function and, if its order matters, in that of its key. */
export class Place {
  readonly share: Share;
  readonly caller: CallerLine | undefined;
  readonly list: LinkedList<Work>;
  readonly link: Link<Work>;
  readonly key: LinkedList<Turn> | undefined;
  readonly keyLink: Link<Turn> | undefined;

  /** Appends the turn to both lists. */
  constructor(turn: Turn, { share, caller, list, key }: Omit<Place, "link" | "keyLink">) {
    this.share = share;
    this.caller = caller;
    this.list = list;
    this.link = list.push(turn);
    this.key = key;
    this.keyLink = key?.push(turn);
  }
}

/** The waiting work of one function. */
class Share implements QueueItem {
  readonly begun = new LinkedList<Work>();
  readonly background = new LinkedList<Work>();
  readonly released = new LinkedList<Work>();
  readonly lines = new Map<CallerId, CallerLine>();
  readonly #rotation = new LinkedList<CallerLine>();
  /** The kind of work that was served last: released keys (0), callers (1) or background work (2). */
  #lastKind = 2;
  workCount = 0;
  holdCount = 0;
  /** The time that the function has used, by which the functions are sorted. */
  wakeAt = -Infinity;
  queueIndex: number = notQueued;
  readonly costFactor: number;

  constructor(name: string) {
    this.costFactor = name === ("(watches)" satisfies OwnShare) ? watchesCostFactor : 1;
  }

  lineOf(id: CallerId): CallerLine {
    let line = this.lines.get(id);
    if (line === undefined) this.lines.set(id, (line = new CallerLine(id, this.#rotation)));
    return line;
  }

  close(line: CallerLine): void {
    this.lines.delete(line.id);
    this.#rotation.remove(line.link);
  }

  /** Returns the list whose turn it is. The function must have work. */
  nextList(): LinkedList<Work> {
    let list: LinkedList<Work> | undefined = this.begun;
    while (list === undefined || list.length === 0) {
      this.#lastKind = (this.#lastKind + 1) % 3;
      if (this.#lastKind === 1) list = this.#rotation.rotate()?.turns;
      else list = this.#lastKind === 0 ? this.released : this.background;
    }
    return list;
  }
}

/** The waiting calls of one caller to one function. It ends when it is empty. */
export class CallerLine {
  readonly id: CallerId;
  readonly link: Link<CallerLine>;
  readonly turns = new LinkedList<Turn>();
  lateCount = 0;
  /** The longest time that a late call was allowed, or `Infinity` once many were late. */
  lateAllowedMs = -Infinity;
  #takenCount = 0;
  #takenAt = -Infinity;
  /** The mean time from one call to the next. V8 stores -0 as a fraction from the start. */
  #paceMs = -0;

  constructor(id: CallerId, rotation: LinkedList<CallerLine>) {
    this.id = id;
    this.link = rotation.push(this);
  }

  get expectedWaitMs(): number {
    return this.#takenCount < paceCalls.min ? 0 : this.turns.length * this.#paceMs;
  }

  advanced(now: number): void {
    const gapCount = Math.min(this.#takenCount++, paceCalls.max);
    const gapMs = Math.min(paceMsMax, now - this.#takenAt);
    if (gapCount > 0) this.#paceMs += (gapMs - this.#paceMs) / gapCount;
    this.#takenAt = now;
  }
}

function isInBackground({ request, operation }: Turn): boolean {
  return isUnattended(request) || operation.isUpkeep === true || isWatched(request);
}

type CallerId = object | string;

/** Tells callers apart by their connection, or else by their principal or their caller id. */
function callerOf({ request }: Turn): CallerId {
  const { principal, caller, number } = request.metadata;
  return request.connection ?? (principal === "" && number > 0 ? caller : principal);
}

function shareNameOf({ request }: Turn): string {
  const { metadata, address } = request;
  if (isWatched(request)) return "(watches)" satisfies OwnShare;
  if (metadata.chain.length === 0) return address.functionName;
  return splitEntityName(entityOf(metadata.chain[0]!)).functionName;
}
