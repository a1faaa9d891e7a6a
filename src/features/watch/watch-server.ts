/**
 * Serves watches: begins and ends subscriptions, and updates each watcher once per tick with values
 * from `watched-state.ts` or `watched-queries.ts`. A client that reads too slowly skips intermediate
 * values.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import type { HandleWatch } from "../../definition/calling/handle.ts";
import { isSharedKind } from "../../model/documents.ts";
import { limits } from "../../model/limits.ts";
import type { ConnectedClient } from "../../runtime/clients/connected-client.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { smallInputBytes, textIntervalMs } from "./subscriptions/limits.ts";
import type { Selection } from "./subscriptions/selection.ts";
import {
  anyPartition,
  Watchers,
  type LiveEffect,
  type QueryOutcome,
} from "./subscriptions/watchers.ts";
import type { LinkId } from "./subscriptions/watcher.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { Timer } from "../../platform/platform.ts";
import type {
  ChangeMessage,
  SnapshotMessage,
  SyncedMessage,
  SyncMessage,
  WatchEndMessage,
  WatchMessage,
} from "../../wire/messages.ts";
import { ofNodes } from "../../runtime/clients/access.ts";
import { checkWatch } from "./check-watch.ts";
import { confirmKey, confirmPrimary, isCutOff, mayShowAtOnce } from "./confirm-primary.ts";
import { ForwardedWatches } from "./forwarded-watches.ts";
import { Syncs } from "./syncs.ts";
import type { TrackedQueries } from "./tracking/tracked-queries.ts";
import { WatchedExpiry } from "./watched-expiry.ts";
import { WatchedQueries, type QueryRunner } from "./watched-queries.ts";
import { WatchedState } from "./watched-state.ts";

/**
 * How many watch messages are sent before yielding. When a node dies, thousands of watches move to
 * the others at once, and calls must be served between their snapshots.
 */
const messagesAtOnce = 128;
/** How many watch requests are processed before yielding to calls. */
const arrivalsAtOnce = 64;
/** While it has watches, a node checks this often whether it has been cut off from the majority. */
const cutOffCheckMs = 1_000;

/** Ends a watch so that its client looks for a node with a majority. */
const cutOff = {
  code: "not_owner",
  message: "this node cannot reach a majority",
  primary: "",
} as const;

/** Returns the input with which a principal's watch runs. Watches with equal inputs are shared. */
export type InputBinder = (input: Uint8Array, principal: Principal) => Uint8Array;

type WatchNews = SnapshotMessage | ChangeMessage | SyncedMessage | WatchEndMessage;

export class WatchServer {
  readonly tracked: TrackedQueries;
  /** A prefix for versions and tags that is unique to this process. */
  readonly tag: string;
  readonly #runtime: Runtime;
  readonly #watchers: Watchers;
  readonly #forwarded: ForwardedWatches;
  readonly #syncs: Syncs;
  readonly #binders = new Map<string, InputBinder>();
  readonly #queries: WatchedQueries;
  /** Queued requests to start or end watches, in order of arrival. */
  readonly #arrivals: (() => void)[] = [];
  #takenUpCount = 0;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #flushDue = false;
  #isCheckDue = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    const { boot, platform, follow } = runtime;
    const tag = `${boot.toString(36)}${platform.ids.unique().slice(0, 6)}`;
    this.tag = tag;
    this.#forwarded = new ForwardedWatches({ tag, follow, send: this.#send });
    const expiry = new WatchedExpiry(runtime, (name) => this.changed(name));
    const state = new WatchedState(runtime, expiry);
    this.#watchers = new Watchers({
      tag,
      encode: encodeValue,
      read: (name, field) => state.read(name, field),
      failed: (error) => state.failureOf(error),
      abandoned: (selection) => this.tracked.forget(selection),
    });
    this.#queries = new WatchedQueries(runtime, {
      tag,
      watchers: this.#watchers,
      answered: (selection, outcome) => this.#answered(selection, outcome),
      flushSoon: () => this.#flushSoon(),
    });
    this.tracked = this.#queries.tracked;
    this.#syncs = new Syncs(runtime, {
      watchers: this.#watchers,
      forwarded: this.#forwarded,
      tracked: this.tracked,
      flushSoon: () => this.#flushSoon(),
    });
  }

  /**
   * Registers `run` to compute the result for watchers of a built-in query. It is called when a
   * watch starts and after each change.
   */
  addRunner(operation: string, run: QueryRunner, bind?: InputBinder): void {
    if (bind !== undefined) this.#binders.set(operation, bind);
    this.#queries.runners.set(operation, run);
  }

  get count(): number {
    return this.#watchers.count + this.#forwarded.count;
  }

  watch({ link, principal }: ConnectedClient, message: WatchMessage): void {
    this.#inTurn(() => {
      this.#begin(link, message, principal, message.forward === true);
    });
  }

  unwatch(link: LinkId, id: number): void {
    this.#inTurn(() => {
      this.#end(link, id);
    });
  }

  sync({ link, principal }: ConnectedClient, message: SyncMessage): void {
    this.#inTurn(() => {
      this.#syncs
        .answer(link, message, principal === ofNodes)
        .catch((error: unknown) => this.#runtime.defects.note(error));
    });
  }

  linkClosed(link: LinkId): void {
    this.#inTurn(() => {
      this.#forwarded.linkClosed(link);
      this.#perform(this.#watchers.linkClosed(link, this.#now()));
    });
  }

  /**
   * Processes a watch request now, or queues it during a burst so that calls can run in between.
   * Order is preserved.
   */
  #inTurn(take: () => void): void {
    if (this.#arrivals.length === 0 && this.#takenUpCount < arrivalsAtOnce) {
      this.#takenUpCount += 1;
      take();
      this.#flushSoon();
      return;
    }
    this.#arrivals.push(take);
    if (this.#arrivals.length === 1) this.#runtime.scheduler.afterPoll(this.#takeUp);
  }

  readonly #takeUp = (): void => {
    for (const take of this.#arrivals.splice(0, arrivalsAtOnce)) this.#runtime.defects.run(take);
    this.#flushSoon();
    if (this.#arrivals.length > 0) this.#runtime.scheduler.afterPoll(this.#takeUp);
  };

  #begin(link: LinkId, message: WatchMessage, principal: Principal, mayForward: boolean): void {
    const { id } = message;
    try {
      checkWatch(this.#runtime, message, principal);
      // A node that forwards a watch has checked its size, and may then have added long grants.
      if (principal !== ofNodes) this.#checkSize(link, message.input);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      const { code, message: why } = error;
      this.#send(link, { type: "watch-end", id, code, message: why, primary: "" });
      return;
    }
    this.#end(link, id);
    const who = (principal === ofNodes ? message.principal : principal.id) ?? "";
    // A watch that another node forwards was bound there.
    const bind = principal === ofNodes ? undefined : this.#binders.get(message.field);
    const bound = bind ? { ...message, input: bind(message.input, principal) } : message;
    this.#subscribe(link, bound, who, { mayForward, isOfNode: principal === ofNodes });
    this.#checkLater();
  }

  #subscribe(
    link: LinkId,
    message: WatchMessage,
    who: string,
    { mayForward, isOfNode }: Readonly<Record<"mayForward" | "isOfNode", boolean>>,
  ): void {
    const { addresses, partitions, routes, registry } = this.#runtime;
    const { id, functionName, key } = message;
    const { isStateless } = registry.find(functionName);
    const partition = isStateless ? anyPartition : addresses.of(functionName, key).partition;
    const isHere = isStateless || partitions.isServing(partition);
    if (!isHere && mayForward && (message.query || message.field === "")) {
      this.#forwarded.watch(link, message, who);
      return;
    }
    if (!isHere) {
      this.#send(link, {
        type: "watch-end",
        id,
        code: "not_owner",
        message: `${functionName}/${key} is served elsewhere`,
        primary: routes.primaryOf(partition),
      });
      return;
    }
    this.#perform(
      this.#watchers.subscribe({
        link,
        id,
        partition,
        isOfNode,
        resume: message.resume,
        principal: who,
        target: {
          entity: entityName(functionName, key),
          field: message.field,
          query: message.query,
          input: message.input,
          // Without state, a query has to read other keys, which are told its principal.
          principal: isStateless ? who : undefined,
          minIntervalMs: this.#minIntervalMs(functionName, message),
        },
      }),
    );
    // A query makes sure by itself that it is current.
    if (message.query || message.readsAny === true) return;
    const address = addresses.of(functionName, key);
    if (!mayShowAtOnce(this.#runtime, address)) this.#confirm(link, id, address);
  }

  /** Lets a new watch of state begin only once this node's copy is known to be current. */
  #confirm(link: LinkId, id: number, address: EntityAddress): void {
    const release = this.#watchers.hold(link, id);
    confirmKey(this.#runtime, address)
      .then((isCurrent) => {
        this.#perform(release(isCurrent ? undefined : cutOff, this.#now()));
        this.#flushSoon();
      })
      .catch((error: unknown) => this.#runtime.defects.note(error));
  }

  #checkLater(): void {
    if (this.#isCheckDue) return;
    this.#isCheckDue = true;
    this.#runtime.scheduler.after(cutOffCheckMs, () => {
      this.#isCheckDue = false;
      if (this.count === 0) return;
      this.#checkLater();
      if (isCutOff(this.#runtime)) this.#endSilentWatches();
    });
  }

  /** Ends the watches that would hear of no more changes at this cut-off node. */
  #endSilentWatches(): void {
    const { addresses, partitions } = this.#runtime;
    // An idle primary steps down, which ends its watches, only when it is asked in vain.
    for (const partition of this.#watchers.partitions)
      if (partitions.replica(partition)?.showsAll === false)
        void confirmPrimary(this.#runtime, partition);
    const isSilent = ({ functionName, key }: HandleWatch): boolean =>
      !this.#reachesPrimary(addresses.of(functionName, key).partition);
    this.#forwarded.endWhere(isSilent, new LatticeError(cutOff.code, cutOff.message));
  }

  #reachesPrimary(partition: PartitionId): boolean {
    const { self, routes, requests, partitions } = this.#runtime;
    const primary = routes.primaryOf(partition);
    return primary === self ? partitions.isPrimary(partition) : requests.reaches(primary);
  }

  #end(link: LinkId, id: number): void {
    this.#forwarded.unwatch(link, id);
    this.#perform(this.#watchers.unsubscribe(link, id, this.#now()));
  }

  drained(link: LinkId): void {
    this.#forwarded.drained(link);
    this.#watchers.drained(link);
    this.#flushSoon();
  }

  /** Schedules an update for an entity's watchers after its visible state has changed. */
  changed(name: EntityName): void {
    if (!this.#watchers.watches(name)) return;
    this.#watchers.changed(name);
    this.#flushSoon();
  }

  /**
   * Ends a partition's watches when this node stops serving it, or serves it in another role or
   * with other code.
   */
  partitionEnded(partition: PartitionId): void {
    this.#perform(
      this.#watchers.end(partition, {
        code: "not_owner",
        message: "the partition is served elsewhere",
        primary: this.#runtime.routes.primaryOf(partition),
      }),
    );
  }

  /**
   * Sends a watch message, and returns false if the connection is congested or closed. A value that
   * is too large ends its watch.
   */
  readonly #send = (link: LinkId, message: WatchNews): boolean => {
    const { clients } = this.#runtime;
    const error = clients.push(link, message);
    if (error !== undefined) {
      const { id } = message;
      this.unwatch(link, id);
      const end = { id, code: error.code, message: error.message, primary: "" };
      clients.push(link, { type: "watch-end", ...end });
    }
    return clients.hasRoom(link);
  };

  #checkSize(link: LinkId, { length }: Uint8Array): void {
    if (length <= smallInputBytes) return;
    const { clientPayloadBytesMax: one, watchInputsBytesMax: all } = limits;
    if (length > one)
      throw new LatticeError(
        "too_large",
        `the input of a watched query may have at most ${one} bytes`,
      );
    if (length + this.#watchers.inputBytesOf(link) + this.#forwarded.inputBytesOf(link) <= all)
      return;
    const why = `the inputs of a client's watches may have at most ${all} bytes together`;
    throw new LatticeError(
      "too_large",
      `${why}: end some watches, or store the data that their inputs share in a key`,
    );
  }

  #minIntervalMs(functionName: string, message: WatchMessage): number {
    const { field, query, maxUpdatesPerSecond = 0 } = message;
    const wantedMs = maxUpdatesPerSecond === 0 ? 0 : Math.ceil(1_000 / maxUpdatesPerSecond);
    if (query) return wantedMs;
    const { shape } = this.#runtime.registry.find(functionName);
    const kinds = field === "" ? Object.values(shape) : [shape[field]];
    const hasText = kinds.some((kind) => isSharedKind(kind?.kind ?? ""));
    return Math.max(wantedMs, hasText ? textIntervalMs : 0);
  }

  #flushSoon(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.#runtime.scheduler.defer(() => {
      this.#flushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    this.#takenUpCount = 0;
    this.#perform(this.#watchers.flush(this.#now(), messagesAtOnce));
    const at = this.#watchers.nextFlushAt();
    if (at === this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    if (at === Infinity) return;
    this.#timer = this.#runtime.scheduler.after(Math.max(0, at - this.#now()), () => {
      this.#timerAt = Infinity;
      this.#flush();
    });
  }

  #perform(effects: readonly LiveEffect[]): void {
    for (const effect of effects) {
      this.#runtime.defects.run(() => {
        this.#performOne(effect);
      });
    }
  }

  #performOne(effect: LiveEffect): void {
    if (effect.type === "query") this.tracked.run(effect.selection);
    else if (effect.type === "cancel") this.#queries.cancel(effect.selection);
    else if (!this.#send(effect.link, effect.message)) {
      this.#watchers.needsResync(effect.link);
    }
  }

  #answered(selection: Selection, outcome: QueryOutcome): void {
    const isWaiting = outcome.type === "later" || (outcome.type === "timeout" && !outcome.isStuck);
    const isInVain = isWaiting && isCutOff(this.#runtime) && !this.#leads(selection);
    const judged = isInVain ? ({ type: "failed", ...cutOff } as const) : outcome;
    this.#perform(this.#watchers.answered(selection, judged, this.#now()));
    this.#flushSoon();
  }

  /** Whether this node is the primary of a watched key, so that no other could serve the watch. */
  #leads({ target }: Selection): boolean {
    const { addresses, registry, partitions } = this.#runtime;
    const { functionName, partition } = addresses.ofName(target.entity);
    return !registry.find(functionName).isStateless && partitions.isPrimary(partition);
  }

  #now(): number {
    return this.#runtime.platform.clock.now();
  }
}
