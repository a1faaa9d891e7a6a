/**
 * Serves watches: tracks subscriptions, reads watched state from the store, runs watched queries as
 * ordinary query turns, and updates each watcher once per tick. A client that reads too slowly
 * skips intermediate values.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { isSharedKind } from "../../model/documents.ts";
import { limits } from "../../model/limits.ts";
import type { Shape } from "../../definition/kinds.ts";
import type { ConnectedClient } from "../../runtime/clients/connected-client.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { FailedMigrations } from "../migration/failed-migrations.ts";
import { migrationFeature } from "../migration/feature.ts";
import { plainBroughtUp } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { SubmittedTurn } from "../../runtime/turns/turn-request.ts";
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
import { entityName, splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import type { Value } from "../../model/value.ts";
import type { Timer } from "../../platform/platform.ts";
import { plainOf } from "../../state/plain.ts";
import { Entity } from "../../state/entity.ts";
import type {
  ChangeMessage,
  SnapshotMessage,
  SyncedMessage,
  SyncMessage,
  WatchEndMessage,
  WatchMessage,
} from "../../wire/messages.ts";
import { ofNodes } from "../../runtime/clients/access.ts";
import { checkStateReader } from "../../runtime/clients/state-access.ts";
import { ForwardedWatches } from "./forwarded-watches.ts";
import { Syncs } from "./syncs.ts";
import { queryOutcome } from "./query-outcome.ts";
import { unfollowed, type ReadTag } from "./tracking/requests.ts";
import { TrackedQueries } from "./tracking/tracked-queries.ts";
import { WatchedExpiry } from "./watched-expiry.ts";
import { watcherMetadata } from "./watcher-metadata.ts";

/**
 * How many watch messages are sent before yielding. When a node dies, thousands of watches move to
 * the others at once, and calls must be served between their snapshots.
 */
const messagesAtOnce = 128;
/** How many watch requests are processed before yielding to calls. */
const arrivalsAtOnce = 64;

/**
 * A function that computes a watched query's result directly, instead of going through the normal
 * execution of queries. Its reads carry the tag.
 */
export type QueryRunner = (selection: Selection, tag: ReadTag) => Promise<QueryOutcome>;

/** Returns the input with which a principal's watch runs. Watches with equal inputs are shared. */
export type InputBinder = (input: Uint8Array, principal: Principal) => Uint8Array;

type WatchNews = SnapshotMessage | ChangeMessage | SyncedMessage | WatchEndMessage;

export class WatchServer {
  readonly tracked: TrackedQueries;
  readonly #runtime: Runtime;
  readonly #watchers: Watchers;
  readonly #forwarded: ForwardedWatches;
  readonly #syncs: Syncs;
  readonly #failedMigrations: FailedMigrations;
  readonly #expiry: WatchedExpiry;
  readonly #runners = new Map<string, QueryRunner>();
  readonly #binders = new Map<string, InputBinder>();
  readonly #queries = new Map<Selection, SubmittedTurn>();
  /** Queued requests to start or end watches, in order of arrival. */
  readonly #arrivals: (() => void)[] = [];
  #takenUpCount = 0;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #flushDue = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#failedMigrations = runtime.use(migrationFeature).failed;
    const { boot, platform, follow, defects } = runtime;
    const tag = `${boot.toString(36)}${platform.ids.unique().slice(0, 6)}`;
    this.#forwarded = new ForwardedWatches({ tag, follow, send: this.#send });
    this.#expiry = new WatchedExpiry(runtime, (name) => this.changed(name));
    this.#watchers = new Watchers({
      tag,
      encode: encodeValue,
      read: (name, field) => this.#read(name, field),
      failed: (error) => defects.note(error),
      abandoned: (selection) => this.tracked.forget(selection),
    });
    this.tracked = new TrackedQueries(runtime, {
      tag,
      run: (selection, readTag, done) => this.#runQuery(selection, readTag, done),
      answered: (selection, outcome) => this.#answered(selection, outcome),
      invalidate: (selection) => {
        this.#watchers.invalidate(selection);
        this.#flushSoon();
      },
    });
    this.#syncs = new Syncs(runtime, {
      watchers: this.#watchers,
      forwarded: this.#forwarded,
      tracked: this.tracked,
      readsOthers: (selection) => this.#readsOthers(selection),
      flushSoon: () => this.#flushSoon(),
    });
  }

  /**
   * Registers `run` to compute the result for watchers of a built-in query. It is called when a
   * watch starts and after each change.
   */
  addRunner(operation: string, run: QueryRunner, bind?: InputBinder): void {
    if (bind !== undefined) this.#binders.set(operation, bind);
    this.#runners.set(operation, run);
  }

  get count(): number {
    return this.#watchers.count + this.#forwarded.count;
  }

  watch({ link, principal, isStaying }: ConnectedClient, message: WatchMessage): void {
    this.#inTurn(() => {
      this.#begin(link, message, principal, isStaying);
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

  #begin(link: LinkId, message: WatchMessage, principal: Principal, isStaying: boolean): void {
    const { id, key } = message;
    try {
      checkKey(key);
      this.#checkAccess(message, principal);
      this.#checkTarget(message);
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
    this.#subscribe(link, bound, who, { isStaying, isOfNode: principal === ofNodes });
  }

  #subscribe(
    link: LinkId,
    message: WatchMessage,
    who: string,
    { isStaying, isOfNode }: Readonly<Record<"isStaying" | "isOfNode", boolean>>,
  ): void {
    const { addresses, partitions, routes, registry } = this.#runtime;
    const { id, functionName, key } = message;
    const { isStateless } = registry.find(functionName);
    const partition = isStateless ? anyPartition : addresses.of(functionName, key).partition;
    const isHere = isStateless || partitions.isServing(partition);
    if (!isHere && isStaying && (message.query || message.field === "")) {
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

  #checkAccess(message: WatchMessage, principal: Principal): void {
    const { registry, operations } = this.#runtime;
    const { functionName, key, field, query } = message;
    if (!query) checkStateReader(registry, message, principal);
    else if (operations.isForClients(field)) {
      operations.authorize({ ...message, operation: field }, principal);
    } else if (!isGranted(principal, "watch", functionName, key)) {
      throw denial(principal, "watch", functionName, key);
    } else if (principal !== ofNodes) registry.checkForClients(functionName, field);
  }

  #checkTarget({ functionName, field, query }: WatchMessage): void {
    const { registry, operations } = this.#runtime;
    const { shape, isStateless } = registry.find(functionName);
    if (query && !operations.isForClients(field)) this.#checkQuery(functionName, field);
    else if (isStateless) {
      throw new LatticeError("invalid_argument", `${functionName} has no state to watch`);
    }
    if (query || field === "" || Object.hasOwn(shape, field)) return;
    const fields = Object.keys(shape).join(", ");
    throw new LatticeError("not_found", `${functionName} has no field ${field}; it has ${fields}`);
  }

  #checkSize(link: LinkId, { length }: Uint8Array): void {
    if (length <= smallInputBytes) return;
    const { clientPayloadBytesMax: one, watchInputsBytesMax: all } = limits;
    if (length > one)
      throw new LatticeError("too_large", `the input of a watched query has at most ${one} bytes`);
    if (length + this.#watchers.inputBytesOf(link) + this.#forwarded.inputBytesOf(link) <= all)
      return;
    const why = `the inputs of a client's watches have at most ${all} bytes together`;
    throw new LatticeError("too_large", `${why}: end some, or store what they share in a key`);
  }

  #checkQuery(functionName: string, name: string): void {
    if (!this.#runtime.registry.operation(functionName, name).isQuery)
      throw new LatticeError("invalid_argument", `${functionName}.${name} is not a query`);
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

  #read(name: EntityName, field: string): { value: Value; degraded: boolean } {
    const { registry, partitions, addresses } = this.#runtime;
    const { functionName, partition } = addresses.ofName(name);
    const registered = registry.find(functionName);
    const { shape } = registered;
    const { entity, degraded } = partitions.visible(partition, name);
    const shown = this.#expiry.show(entity) ?? Entity.create(name);
    const wanted: Shape = field === "" ? shape : { [field]: shape[field]! };
    const plain =
      this.#broughtUp(shown, registered) ?? (plainOf(shown, wanted) as Record<string, Value>);
    return { value: field === "" ? plain : (plain[field] ?? null), degraded };
  }

  /**
   * Returns an entity's state migrated to the current version, or `undefined` if watchers should
   * see the state as stored. If `migrate` throws, the error is only reported here, whereas a call
   * would fail.
   */
  #broughtUp(
    entity: Entity,
    registered: RegisteredFunction,
  ): Readonly<Record<string, Value>> | undefined {
    try {
      return plainBroughtUp(entity, registered);
    } catch (error) {
      const { logger } = this.#runtime.platform;
      logThrown(logger, `${entity.name} watch: migrate failed, so it shows older state`, error);
      this.#failedMigrations.add(entity, error);
      return undefined;
    }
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
    if (effect.type === "query") this.#startQuery(effect.selection);
    else if (effect.type === "cancel") this.#queries.get(effect.selection)?.cancel();
    else if (!this.#send(effect.link, effect.message)) {
      this.#watchers.needsResync(effect.link);
    }
  }

  #readsOthers({ target: { entity, field, query } }: Selection): boolean {
    const registered = this.#runtime.registry.find(splitEntityName(entity).functionName);
    const isTransaction = registered.operations.get(field)?.isTransaction === true;
    return query && (this.#runners.has(field) || isTransaction || followsReads(registered));
  }

  #startQuery(selection: Selection): void {
    // Only a tracked run learns whether a query that it calls is to blame for a timeout.
    if (this.#readsOthers(selection) || selection.hasTimedOut) this.tracked.run(selection);
    else this.#runQuery(selection, unfollowed, (outcome) => this.#answered(selection, outcome));
  }

  #runQuery(selection: Selection, tag: ReadTag, done: (outcome: QueryOutcome) => void): void {
    const { entity, field, input, principal } = selection.target;
    const run = this.#runners.get(field);
    if (run !== undefined) {
      void run(selection, tag).then((outcome) => this.#runtime.defects.run(() => done(outcome)));
      return;
    }
    // A shared run is made for a real watcher, so that it is of use if it turns out to be personal.
    const [first] = selection.watchers;
    const runsAs = principal ?? first?.principal ?? "";
    const metadata = watcherMetadata(runsAs, tag);
    const address = this.#runtime.addresses.ofName(entity);
    if (tag === unfollowed)
      this.#expiry.show(this.#runtime.partitions.visible(address.partition, entity).entity);
    const turn = this.#runtime.turns.submitOwn({
      metadata,
      address,
      operation: field,
      input,
      degradedAllowed: true,
      settle: (outcome) => {
        this.#queries.delete(selection);
        if (principal === undefined && metadata.isPersonal)
          this.#watchers.divide(selection, runsAs, this.#now());
        done(queryOutcome(outcome, metadata.isStuck));
      },
    });
    if (selection.isRunning) this.#queries.set(selection, turn);
  }

  #answered(selection: Selection, outcome: QueryOutcome): void {
    this.#perform(this.#watchers.answered(selection, outcome, this.#now()));
    this.#flushSoon();
  }

  #now(): number {
    return this.#runtime.platform.clock.now();
  }
}

function followsReads({ isStateless, settings }: RegisteredFunction): boolean {
  return isStateless || settings.watchReads === true;
}
