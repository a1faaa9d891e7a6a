/**
 * Manages a client's watches. Each subscribes where a call would go: at its partition's primary, or
 * else at a node that forwards it. If that node fails or stops serving it, the watch resumes elsewhere from its last
 * version. It ends with an error only if other nodes would refuse it too.
 */
import { decodeValue } from "../codec/value-bytes.ts";
import type { HandleWatch } from "../definition/calling/handle.ts";
import type { Watch, WatchRequest } from "../definition/calling/watch.ts";
import { LatticeError } from "../model/error.ts";
import { detailsOfData } from "../model/inner-refusal.ts";
import { clientLimits } from "../model/client-limits.ts";
import { broadcastsOperation, eventsOperation, searchOperation } from "../model/readings.ts";
import type { AbortListeners } from "../platform/abort-listeners.ts";
import { letOthersRun } from "../platform/pause.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import { fullJitterMs, type BackOff } from "../model/back-off.ts";
import type { RoutingTable } from "../routing/routing-table.ts";
import type {
  CatalogueEntry,
  ChangeMessage,
  SnapshotMessage,
  SyncedMessage,
  WatchEndMessage,
} from "../wire/messages.ts";
import { catalogueEntry, encodeInput, isQuery } from "./call-preparation.ts";
import { LatestValue } from "./latest-value.ts";
import type { NodeLink } from "./node-link.ts";
import type { NodeLinks } from "./node-links.ts";
import { SyncRounds } from "./sync-rounds.ts";
import { WatchSession, type WatchTarget } from "./watch-session.ts";

/** The maximum number of watches per client; a node accepts as many on one connection. */
export const maxWatches = 1_024;

/**
 * Up to this many watches are rerouted at once when routes change. With more, rerouting is batched.
 */
const fewWatches = 64;
/**
 * The longest delay of a batched rerouting of watches. After a node dies, routes change every few
 * milliseconds.
 */
const lookWithinMs = 100;
/**
 * After a link is lost, its watches wait up to this long for news of the new primary. If they
 * resubscribed at once, the other replicas would either not know the new primary yet or have to
 * redirect each watch.
 */
const takeoverMs = 250;
/** While it has watches, the client looks for stalled nodes this often. Every second look may send a probe. */
const checkEveryMs = 2_500;

const watchBackOff: BackOff = { baseMs: 20, maxMs: 2_000 };

export interface WatchesOptions {
  readonly platform: Platform;
  readonly table: RoutingTable;
  readonly links: NodeLinks;
  readonly partitionOf: (functionName: string, key: string) => number;
  readonly aborts: AbortListeners;
}

export class Watches {
  readonly #options: WatchesOptions;
  readonly #sessions = new Map<number, WatchSession>();
  /** The sessions for which calls with `awaitWatches` wait. */
  readonly #awaited = new Set<WatchSession>();
  #nextSync: Promise<unknown> | undefined;
  #lastId = 0;
  #isClosed = false;
  #lookTimer: Timer | undefined;
  #takeoverTimer: Timer | undefined;
  #checkTimer: Timer | undefined;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /** Returns an iterable for a watch. Each loop over it has a subscription of its own. */
  readonly watch = (request: HandleWatch): Watch<unknown> => {
    const loops = new Set<WatchSession>();
    return {
      request,
      sync: () => this.#sync(loops),
      [Symbol.asyncIterator]: () => this.#start(request, loops),
    };
  };

  /** Syncs the watches that calls wait for. Calls that are answered together share the work. */
  syncAll(): Promise<unknown> {
    return (this.#nextSync ??= Promise.resolve().then(() => {
      this.#nextSync = undefined;
      return this.#sync(this.#awaited);
    }));
  }

  async #sync(sessions: ReadonlySet<WatchSession>): Promise<boolean> {
    if (sessions.size === 0) return false;
    const { platform } = this.#options;
    const answers = await Promise.all(
      [...sessions].map((one) => (one.syncs ??= new SyncRounds(one, platform.timers)).request()),
    );
    // The values reach their loops first, through however many promises.
    await letOthersRun(platform);
    return !answers.includes(false);
  }

  #start(request: HandleWatch, loops: Set<WatchSession>): AsyncIterator<unknown> {
    const { signal } = request.options;
    let session: WatchSession | undefined;
    let stopListening: (() => void) | undefined;
    const roomBytes =
      request.query === broadcastsOperation ? clientLimits.broadcastBacklogBytes : 0;
    const values = new LatestValue<unknown>(() => {
      stopListening?.();
      if (session === undefined) return;
      loops.delete(session);
      this.#forget(session);
    }, roomBytes);
    try {
      const target = this.#targetOf(request);
      if (signal?.aborted === true) throw cancelled(request, signal.reason);
      session = new WatchSession(this.#newId(request), target, values, request.saysDegraded);
    } catch (error) {
      values.end({ error });
      return values;
    }
    if (signal !== undefined) {
      stopListening = this.#options.aborts.add(signal, () => {
        values.end({ error: cancelled(request, signal.reason) });
      });
    }
    this.#sessions.set(session.id, session);
    loops.add(session);
    if (isAwaited(request)) this.#awaited.add(session);
    this.#attach(session);
    this.#keepChecking();
    return values;
  }

  #keepChecking(): void {
    this.#checkTimer ??= this.#options.platform.timers.after(checkEveryMs, () => {
      this.#checkTimer = undefined;
      if (this.#sessions.size === 0) return;
      this.#options.links.checkQuiet();
      this.#keepChecking();
    });
  }

  #newId(request: HandleWatch): number {
    if (this.#isClosed) {
      throw new LatticeError("cancelled", "this client is closed: connect a new one");
    }
    const watchesMax = this.#options.links.isOfNode ? clientLimits.watchesPerNodeMax : maxWatches;
    if (this.#sessions.size >= watchesMax) {
      throw new LatticeError(
        "overloaded",
        `${request.functionName}/${request.key}: this client has ${watchesMax} watches ` +
          `already; end some of them first`,
      );
    }
    return ++this.#lastId;
  }

  #targetOf({ functionName, key, query, input, principal, options }: HandleWatch): WatchTarget {
    const { table, links, platform, partitionOf } = this.#options;
    const entry = catalogueEntry(table, functionName);
    if (
      entry.stateless &&
      (query === undefined || query === broadcastsOperation || query === searchOperation)
    ) {
      throw new LatticeError("invalid_argument", `${functionName} has no state to watch`);
    }
    if (query !== undefined && query !== broadcastsOperation)
      checkQuery(entry, query, links.isOfNode);
    return {
      functionName,
      key,
      // Any node can serve a function without state, whose watchers may all use one key.
      partition: partitionOf(functionName, entry.stateless ? String(platform.random()) : key),
      isStateless: entry.stateless,
      field: query ?? "",
      query: query !== undefined,
      input: encodeInput(entry, query ?? "watch", input),
      principal,
      maxUpdatesPerSecond: options.maxUpdatesPerSecond,
      readsAny: options.readFrom === "any",
    };
  }

  #attach(session: WatchSession): void {
    const { links, table } = this.#options;
    const { target, tried } = session;
    const link = links.route(target.partition, tried);
    // Not ready yet: `routesChanged` is called when it is, or when it takes too long.
    if (link?.isReady !== true) return;
    // After a refusal the watch looks for the new primary first, but only among the listed nodes.
    const mayDetour = tried.length === 0 || !table.listed.has(link.node);
    const isDetour = mayDetour && !links.isPrimary(target.partition, link);
    session.subscribe(link, !links.direct || (isDetour && !links.isOfNode));
  }

  /** Reroutes the watches that have no node, or are not at their primary. */
  routesChanged(): void {
    if (this.#sessions.size <= fewWatches) {
      this.#look();
      return;
    }
    const { timers, random } = this.#options.platform;
    this.#lookTimer ??= timers.after(random() * lookWithinMs, () => {
      this.#lookTimer = undefined;
      this.#look();
    });
  }

  #look(): void {
    for (const session of this.#sessions.values()) {
      if (session.link !== undefined) this.#moveToPrimary(session, session.link);
      else if (session.retryTimer === undefined && this.#mayAttach(session)) this.#attach(session);
    }
  }

  #mayAttach({ target: { partition } }: WatchSession): boolean {
    if (this.#takeoverTimer === undefined) return true;
    const { links } = this.#options;
    const link = links.route(partition, []);
    return link !== undefined && links.isPrimary(partition, link);
  }

  /** Moves a watch to its primary, or away from a link that brings no more changes. */
  #moveToPrimary(session: WatchSession, link: NodeLink): void {
    const { links } = this.#options;
    const { partition } = session.target;
    const isAtPrimary = links.isPrimary(partition, link);
    const isStuck = this.#isStuck(link, isAtPrimary);
    if (!isStuck && isAtPrimary && !(session.isForwarded && links.direct)) return;
    const better = links.route(partition, []);
    if (better?.isReady !== true || better.isStalled) return;
    if (!isStuck && !links.isPrimary(partition, better)) return;
    link.send({ type: "unwatch", id: session.id });
    session.tried = [];
    this.#attach(session);
  }

  #isStuck(link: NodeLink, isAtPrimary: boolean): boolean {
    const { links } = this.#options;
    // A primary that is only late is no quicker through another node, and a download from a live
    // member would only begin again there.
    const isPatient =
      (isAtPrimary && links.direct) || (link.isDownloading && links.slotOf(link) >= 0);
    return isPatient ? link.isLost : link.isStalled;
  }

  linkEnded(link: NodeLink): void {
    for (const session of this.#sessions.values()) {
      if (session.link !== link) continue;
      session.link = undefined;
      session.tried = [];
      this.#takeoverTimer ??= this.#options.platform.timers.after(takeoverMs, () => {
        this.#takeoverTimer = undefined;
        this.#look();
      });
    }
  }

  changed(link: NodeLink, message: SnapshotMessage | ChangeMessage): void {
    const session = this.#sessions.get(message.id);
    if (session?.link !== link) return;
    if (!session.take(message)) session.subscribe(link);
  }

  synced(link: NodeLink, message: SyncedMessage): void {
    const session = this.#sessions.get(message.id);
    if (session?.link === link) session.syncs?.answered(message);
  }

  ended(link: NodeLink, end: WatchEndMessage): void {
    const session = this.#sessions.get(end.id);
    if (session?.link !== link) return;
    session.link = undefined;
    const { partition } = session.target;
    if (!isPassing(end)) {
      session.values.end({ error: refusal(session.target, end) });
      return;
    }
    session.problem = end.message;
    const { table, links } = this.#options;
    const tried = (session.tried = [...session.tried, links.slotOf(link)]);
    if (end.primary !== "" && end.primary !== link.node) table.learnPrimary(partition, end.primary);
    const hasOther = links.hasOther(partition, tried) || links.unlisted(tried);
    if (end.code === "not_owner" && hasOther) this.#attach(session);
    else this.#later(session);
  }

  #later(session: WatchSession): void {
    const { platform, links } = this.#options;
    links.dialUnlisted();
    const delayMs = fullJitterMs(watchBackOff, session.failures, platform.random);
    session.failures += 1;
    session.tried = [];
    session.retryTimer = platform.timers.after(delayMs, () => {
      session.retryTimer = undefined;
      this.#attach(session);
    });
  }

  #forget(session: WatchSession): void {
    this.#sessions.delete(session.id);
    this.#awaited.delete(session);
    session.syncs?.giveUp();
    session.retryTimer?.cancel();
    if (session.link?.isReady === true) session.link.send({ type: "unwatch", id: session.id });
    session.link = undefined;
  }

  /** Says why watches of this key have no value yet. */
  whyNoValue({ functionName, key }: WatchRequest): string {
    for (const { target, problem } of this.#sessions.values())
      if (problem && target.functionName === functionName && target.key === key) return problem;
    return "its node has not answered; the query may be slow, or wait for an unavailable key";
  }

  /** Ends all watches with this error. */
  fail(error: LatticeError): void {
    for (const session of [...this.#sessions.values()]) session.values.end({ error });
  }

  /** Ends all watches with this error, without the values that their loops have not read yet. */
  userChanged(error: LatticeError): void {
    for (const { values } of this.#sessions.values()) values.dropUnread();
    this.fail(error);
  }

  /** Ends all watches; their loops end normally. */
  close(): void {
    this.#isClosed = true;
    this.#lookTimer?.cancel();
    this.#checkTimer?.cancel();
    this.#takeoverTimer?.cancel();
    for (const session of [...this.#sessions.values()]) session.values.end();
  }
}

/** Whether calls wait for a watch. Broadcasts and events are streams, and have no current value. */
function isAwaited({ query, options }: HandleWatch): boolean {
  return (
    options.awaitWatches !== false && query !== broadcastsOperation && query !== eventsOperation
  );
}

/**
 * Checks that `query` names a query of the function.
 * @param isOfNode whether it may also be an internal query, which the catalogue leaves out
 * @throws LatticeError `invalid_argument` or `not_found`
 */
function checkQuery(entry: CatalogueEntry, query: unknown, isOfNode: boolean): void {
  if (isOfNode && typeof query === "string" && !entry.handlers.includes(query)) return;
  if (typeof query === "string" && isQuery(entry, query)) return;
  const what = typeof query === "string" ? `${query} is a handler` : "watch takes a query's name";
  throw new LatticeError(
    "invalid_argument",
    `${entry.name}: ${what}; only queries and whole states can be watched`,
  );
}

function refusal(target: WatchTarget, end: WatchEndMessage): LatticeError {
  const { functionName, key, field } = target;
  const { reason = end.message } = end;
  const carried = detailsOfData(end.code, end.data && decodeValue(end.data));
  const details = { function: functionName, key, reason, ...carried };
  const what = `${functionName}/${key} ${field === "" ? "watch" : `watch of ${field}`}`;
  // A node that forwards the watch has named it already.
  const message = end.message.startsWith(what) ? end.message : `${what}: ${end.message}`;
  return new LatticeError(end.code, message, details);
}

/**
 * Whether a watch ended with a transient error, so that a retry at this or another node may
 * succeed.
 */
function isPassing(end: WatchEndMessage): boolean {
  switch (end.code) {
    case "not_owner":
    case "unavailable":
    case "overloaded":
    case "indeterminate":
    case "aborted":
      return true;
    default:
      return false;
  }
}

function cancelled({ functionName, key }: HandleWatch, cause: unknown): LatticeError {
  return new LatticeError("cancelled", `${functionName}/${key} watch: its signal was aborted`, {
    cause,
  });
}
