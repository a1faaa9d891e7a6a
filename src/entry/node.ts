/**
 * `latticework/node`: starts nodes.
 *
 * @module
 */
/// <reference lib="esnext.disposable" preserve="true" />
import { searcherOf } from "../client/searcher.ts";
import { connectToWatch } from "../client/watching-client.ts";
import type { HandleOf } from "../definition/calling/handle.ts";
import type { Searcher } from "../definition/search.ts";
import type { Session, SessionOptions } from "../definition/calling/session.ts";
import type { Functions } from "../definition/function-definition.ts";
import { checkAttachOptions, type AttachOptions } from "../gateway/attach-options.ts";
import { jwtAuth } from "../gateway/auth/jwt-auth.ts";
import { tokenAuth } from "../gateway/auth/token-auth.ts";
import { Gateway } from "../gateway/gateway.ts";
import { demandOf } from "../gateway/views/demand.ts";
import type { LatticeError } from "../model/error.ts";
import { checkNodeOptions, type NodeOptions } from "../node/options.ts";
import { launchRealNode } from "../node/real-world.ts";
import type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
import type { NodeEvent } from "../runtime/diagnostics/node-event.ts";
import type { NodeStats, StatsOptions } from "../node/stats.ts";
import type { NodeStatus } from "../node/status.ts";
import type { StateEntry } from "../features/backup/state-entry.ts";
import { asyncDisposable } from "../platform/async-disposable.ts";
import { keepSpecimens } from "../node/specimens.ts";
import { nodePlatform } from "../platform/node/node-platform.ts";
import { programTracer } from "../platform/node/program-tracer.ts";
import type { HttpServer } from "../transport/node/shared-server.ts";
import type { Demand } from "../views/nodes-wanted.ts";

// This lets a user's compiler name the types that come from another entry point.
export type {} from "./main.ts";

export { jwtAuth, tokenAuth };
export type { JwtClaims, JwtOptions } from "../gateway/auth/jwt-auth.ts";
export type { KnownToken } from "../gateway/auth/token-auth.ts";
export type { Authenticate, AuthOption, Credentials } from "../runtime/clients/access.ts";
export type { HttpHeaders } from "../transport/http.ts";
export type { CertificateSource } from "../transport/node/certificate.ts";
export type { Grant, Permission, Principal } from "../model/principal.ts";
export type { Session, SessionOptions } from "../definition/calling/session.ts";
export type { AttachOptions } from "../gateway/attach-options.ts";
export type { EventStats } from "../features/events/event-stats.ts";
export type { IndexBuild, IndexStats, MissingStandby } from "../features/search/index-stats.ts";
export type { KeyStats, Usage } from "../runtime/metering/function-stats.ts";
export type { FunctionSummary } from "../runtime/registry/registry.ts";
export type { KeyPlace } from "../node/where-is.ts";
export type { NodeEvent } from "../runtime/diagnostics/node-event.ts";
export type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
export type { Stall, WatchdogMode } from "../features/quarantine/stall.ts";
export type { NodeOptions } from "../node/options.ts";
export type { FunctionStats, NodeStats, StatsOptions } from "../node/stats.ts";
export type { BucketOptions, FromOptions } from "../node/bucket-options.ts";
export type { BucketStatus } from "../features/bucket/bucket-status.ts";
export type { BucketCredentials, StoreAddress } from "../features/bucket/stores/store-address.ts";
export type { IdleOptions } from "../node/serverless-options.ts";
export type {
  ReportedUsageEvent,
  UsageData,
  UsageEvent,
  UsageOptions,
} from "../features/usage/usage-event.ts";
export type { Demand, NodeDemand } from "../views/nodes-wanted.ts";
export type {
  CodeStatus,
  ColdReadStatus,
  CertificateStatus,
  DiskStatus,
  KeysStatus,
  MemberState,
  NodeCounters,
  NodeStatus,
  UndefinedFunction,
  UsageStatus,
} from "../node/status.ts";
export type { StateEntry, StateTimer } from "../features/backup/state-entry.ts";
export type { Logger, LogLevel } from "../platform/platform.ts";
export type { HttpServer } from "../transport/node/shared-server.ts";
export type { MemberStatus } from "../wire/membership-messages.ts";

/** A running node. */
export interface Node<F extends Functions> extends Searcher<F, true>, AsyncDisposable {
  /** The node's name in the cluster. */
  readonly id: string;
  /** Where clients and other nodes reach this node: `ws://host:port`. */
  readonly address: string;
  /** Where the port that `routesPort` has opened is reached: `http://host:port`. */
  readonly routesAddress: string | undefined;
  /** Resolves when the node has stopped, for whatever reason. */
  readonly stopped: Promise<void>;
  /**
   * Why the node was forced to stop: the cluster removed it with `forget`, or a newer process of
   * the same node replaced it. It is `undefined` while the node runs and after a graceful leave.
   */
  readonly failure: LatticeError | undefined;
  /**
   * Returns a handle for calling a function from this process. Calls skip the network if this node
   * is the key's primary. They reject with a `LatticeError`.
   */
  get<N extends keyof F & string>(name: N, key: string): HandleOf<F, N, true>;
  /**
   * Starts a session for calls from this process: each call sees what earlier calls wrote or read,
   * whichever node answers. Pass `token` to continue an earlier session.
   * @throws LatticeError `invalid_argument` if `token` is not a session token of this cluster
   */
  session(options?: SessionOptions): Session<F>;
  /**
   * Answers an HTTP request as the node's own port does. Mount it at any path of a framework that
   * takes a fetch handler. It serves every request that you pass to it, so filter them first.
   */
  readonly fetch: (request: Request) => Promise<Response>;
  /**
   * Serves clients through an application's existing HTTP server (`node:http`, Express, Fastify and
   * others) until the node stops. Clients then connect to a path on that server: `connect({ nodes:
   * ["wss://app.example.org/lattice"] })`. HTTP requests are answered below the same path.
   * @throws LatticeError `invalid_argument` for invalid options
   */
  attach(server: HttpServer, options?: AttachOptions): void;
  /**
   * Returns a snapshot of the node's members, partitions and counters. If the node holds keys of a function
   * that it does not define, counting them takes about 100 ms for a million. `/admin/status` pauses meanwhile.
   */
  status(): NodeStatus;
  /**
   * Returns how much the functions have been used on this node since it started: calls, CPU time,
   * bytes, and the size of their state. With `keys: 10` also for the ten keys of each function with
   * the most CPU time.
   * @throws LatticeError `not_found` for a function that it does not have, `invalid_argument`
   */
  stats(options?: StatsOptions): NodeStats;
  /** Reports the load of all nodes over the last few seconds, for use by an autoscaler. */
  demand(): Promise<Demand>;
  /**
   * Events of the node and its cluster from this call on: `for await (const event of
   * node.events())`. Ends when the node has stopped; leaving the loop unsubscribes. For a slow
   * reader the newest 4,096 events are kept, along with a count of how many were dropped.
   * @throws LatticeError `overloaded` if there are 64 readers already
   */
  events(): AsyncIterableIterator<NodeEvent>;
  /**
   * Tells the cluster that the process known as node `id` will not return. Data that only it held
   * is lost. Partitions that wait for it, because too few of their owners are left for a majority,
   * continue with the remaining copies. If that process comes back after all, it is refused and
   * stops; once restarted, the node joins like any other.
   * @throws LatticeError `failed_precondition` unless it is considered dead or has left,
   *   `not_found` for an unknown id, `invalid_argument` for this node's own
   */
  forget(id: string): void;
  /**
   * Lists the sends, events and timers' calls that have failed and were kept, grouped by sender and
   * in the order of sending. Only senders whose primary is this node are included, so ask every node
   * for a complete list.
   * @throws LatticeError `invalid_argument` for an invalid filter
   */
  failedSends(filter?: FailedSendFilter): readonly FailedSend[];
  /**
   * Retries a call listed by `failedSends`, queuing it behind its sender's other calls. It takes
   * effect once, however often and on whichever node you call this.
   * @param sender `function/key`
   * @throws LatticeError `not_found` if there is no such call (any more), `failed_precondition`
   *   if it needs force, `overloaded` if the sender's outbox is full,
   *   `unavailable` or `deadline_exceeded` if no primary could be reached
   */
  redeliver(sender: string, id: string): Promise<void>;
  /**
   * Discards a call listed by `failedSends`.
   * @throws LatticeError as `redeliver` does
   */
  discardFailed(sender: string, id: string): Promise<void>;
  /**
   * Exports the keys that this node leads as plain data, without pausing calls. Ask every node to
   * get all keys. Each key is read when the iteration reaches it.
   * @param functions the functions to export; by default all
   * @throws LatticeError `not_owner` if another node has taken over some of the keys meanwhile:
   *   start again; `failed_precondition`, after all other keys, if one is only partly imported
   */
  exportState(functions?: readonly (keyof F & string)[]): AsyncIterableIterator<StateEntry>;
  /**
   * Overwrites a key's state, timers and expiry with those of `entry`, whichever node holds the
   * key. Changes that are newer than the entry are kept, so repeating an import is harmless.
   * @returns `same` if the key already matched the entry, `later` if the key has a newer change
   * @throws LatticeError `invalid_argument`, `not_found` or `too_large` if the entry cannot be
   *   written; other errors, such as `unavailable`, are worth retrying
   */
  importState(entry: StateEntry): Promise<"written" | "same" | "later">;
  /**
   * Replaces the function definitions of the running node. Calls in progress finish with the old
   * code; later calls run the new code on the same state. Call it on every node, because each runs
   * its own definitions. Existing handles keep the operations that they were created with.
   * @throws LatticeError `failed_precondition` if a state field has changed its kind, or if
   *   `acceptDeploys` is set; `invalid_argument` as `startNode` does. The node then keeps its old
   *   definitions
   */
  reload(functions: F): Promise<void>;
  /** Hands everything over to other nodes, then stops; takes at most 30 s. */
  leave(): Promise<void>;
  /**
   * Removes this node from the cluster permanently. It waits, without a time limit, until other
   * nodes hold its data. Then it stops, and the others forget it. Delete its data folder once they
   * report no `underReplicated` partition.
   * @returns false if the node left or stopped before its data was handed over
   * @throws LatticeError `failed_precondition` if no other node remains to take the data
   */
  retire(): Promise<boolean>;
}

/**
 * Starts a node in this process. Resolves when it is ready to serve: it has joined a cluster, or
 * created one.
 *
 * @throws LatticeError `invalid_argument` for an invalid option, `failed_precondition` if the port
 *   or the node id is taken, `incompatible` if a join address belongs to another cluster,
 *   `unauthenticated` if it has another secret, `permission_denied` for an address other than
 *   loopback without `secret`, `cancelled` if `signal` is aborted before the node is ready
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 * import { startNode } from "latticework/node";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
 * });
 * const node = await startNode({ functions: { counter } });
 * await node.get("counter", "visits").add(1);
 * await node.leave();
 * ```
 */
export async function startNode<F extends Functions>(options: NodeOptions<F>): Promise<Node<F>> {
  const settings = checkNodeOptions(options);
  const { logger = "info" } = options;
  keepSpecimens();
  const platform = nodePlatform({
    ...(typeof logger === "string" ? { logLevel: logger } : { logger }),
    tracer: await programTracer(),
  });
  const gateway = new Gateway(platform);
  const surroundings = { platform, gateway, connectToWatch, ownModules };
  const { node, transport } = await launchRealNode(settings, surroundings).catch(
    (error: unknown) => {
      platform.close();
      throw error;
    },
  );
  void node.stopped.then(() => platform.close());
  const leave = (): Promise<void> => node.leave();
  const running: Omit<Node<F>, keyof AsyncDisposable> = {
    ...searcherOf<F, true>(node.searches),
    id: node.identity.id,
    address: node.identity.address,
    routesAddress: transport.routesAddress,
    stopped: node.stopped,
    get failure() {
      return node.failure;
    },
    get: <N extends keyof F & string>(name: N, key: string) =>
      node.get(name, key) as HandleOf<F, N, true>,
    session: (options) => {
      const session = node.session(options?.token ?? "");
      return {
        get: <N extends keyof F & string>(name: N, key: string) =>
          session.get(name, key) as HandleOf<F, N, true>,
        token: () => session.token(),
      };
    },
    fetch: (request) => gateway.fetch(request),
    attach: (server, attachOptions = {}) => {
      void node.stopped.then(transport.share(server, checkAttachOptions(attachOptions)));
    },
    status: () => node.status(),
    stats: (statsOptions) => node.stats(statsOptions),
    demand: () => demandOf(node),
    events: () => node.events(),
    forget: (id) => {
      node.forget(id);
    },
    failedSends: (filter = {}) => node.failedSends(filter),
    redeliver: (sender, id) => node.redeliver(sender, id),
    discardFailed: (sender, id) => node.discardFailed(sender, id),
    exportState: (functions) => node.exportState(functions),
    importState: async (entry) => {
      const adoption = await node.writeState(entry);
      await node.whenSaved();
      return adoption;
    },
    reload: (functions) => node.reload(functions),
    leave,
    retire: () => node.retire(),
  };
  return asyncDisposable(running, leave);
}

/**
 * Loads this package's entry points, so that deployed code imports the same instance of the package
 * that the node runs.
 */
async function ownModules(): Promise<Readonly<Record<string, unknown>>> {
  return {
    latticework: await import("./main.ts"),
    "latticework/client": await import("./client.ts"),
    "latticework/connectors": await import("./connectors.ts"),
    "latticework/http": await import("./http.ts"),
    "latticework/node": { jwtAuth, tokenAuth, startNode },
  };
}
