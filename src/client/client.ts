/**
 * The client: finds the cluster through its join addresses, then calls every node directly. It
 * knows functions only by name: their types come from `typeof functions`, their options from the
 * nodes.
 *
 * `connectWith` takes the platform and transport as arguments; the entry files give it the real
 * ones.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import {
  eventStream,
  handleOf,
  mayWrite,
  type HandleCall,
  type HandleCallee,
  type HandleOf,
} from "../definition/calling/handle.ts";
import type { WatchRequest } from "../definition/calling/watch.ts";
import type { Searcher } from "../definition/search.ts";
import { withoutLogin } from "../model/address-login.ts";
import { checkKey } from "../model/names.ts";
import { LatticeError } from "../model/error.ts";
import { asyncDisposable } from "../platform/async-disposable.ts";
import { AbortListeners } from "../platform/abort-listeners.ts";
import { awaitWatches } from "../platform/await-watches.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import { traced } from "../platform/traced-call.ts";
import { partitionOf } from "../ring/partition.ts";
import { RoutingTable } from "../routing/routing-table.ts";
import type { Transport } from "../transport/transport.ts";
import type { Message, TableMessage, WelcomeMessage } from "../wire/messages.ts";
import { catalogueEntry, encodeInput } from "./call-preparation.ts";
import type { CallGate } from "./call-gate.ts";
import { Caller } from "./caller.ts";
import { ClusterTime } from "./cluster-time.ts";
import type { LiveDocument } from "./documents/live-document.ts";
import type { CopyStore } from "./documents/local-copy.ts";
import type * as Documents from "./documents/open-document.ts";
import { EventReader } from "./event-reader.ts";
import { Identity, loginOf, userChangedError } from "./identity.ts";
import { Presence, type ClientEvent, type ClientStatus } from "./presence.ts";
import {
  checkConnectOptions,
  type ConnectOptions,
  type ConnectSettings,
} from "./connect-options.ts";
import { noAnswer, type NodeLink, type Refusal } from "./node-link.ts";
import { NodeLinks, type NodeLinksEvents } from "./node-links.ts";
import { searcherOf } from "./searcher.ts";
import { storeControls, type StoreControls } from "./store-controls.ts";
import { Watches } from "./watches.ts";

/** How long `close` waits for nodes to answer the closing handshake. */
const closeTimeoutMs = 1_000;

/** A connected client of a cluster with the functions `F`. */
export interface Client<F> extends Searcher<F>, AsyncDisposable {
  /**
   * Returns a handle for a function and key. Sends nothing until one of its methods is called.
   * Calls reject with a `LatticeError`, whose `indeterminate` says whether they may have taken
   * effect.
   * @throws LatticeError `invalid_argument` for an invalid key
   */
  get<N extends keyof F & string>(name: N, key: string): HandleOf<F, N>;
  /**
   * Opens the texts, lists and documents of a key as shared types of Yjs, which is loaded only
   * then. Resolves when their content has arrived.
   * @throws LatticeError `permission_denied` unless the function's `documents` let you,
   *   `unavailable` if no node has answered for 30 s
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   * import { connect } from "latticework/client";
   *
   * const note = defineFunction({
   *   state: { body: crdt.text() },
   *   documents: { read: true, write: true },
   * });
   * const client = await connect<{ note: typeof note }>({ nodes: ["ws://127.0.0.1:7400"] });
   * const todo = await client.open("note", "todo");
   * todo.state.body.insert(0, "Buy tea");
   * await todo.saved();
   * ```
   */
  open<N extends keyof F & string>(name: N, key: string): Promise<LiveDocument<F[N]>>;
  /**
   * Returns a session token that records what this client has seen, in a few bytes per partition
   * called. A client that continues from it (`connect({ token })`) never sees older state.
   * @throws LatticeError `failed_precondition` unless connected with `session: true` or a token
   */
  token(): string;
  /** Returns whether the client is connected to a node, for instance to show "offline", and as whom. */
  status(): ClientStatus;
  /**
   * Events of the connection from this call on: `for await (const event of client.events())`. Ends
   * when the client is closed; leaving the loop unsubscribes. A slow reader gets only the newest
   * event, and the newest `user-changed`.
   * @throws LatticeError `overloaded` if there are 64 readers already
   */
  events(): AsyncIterableIterator<ClientEvent>;
  /**
   * Closes all open documents and completes the calls that a store or the offline queue has held
   * back, which may take 5 s. Then it closes the client: pending calls reject with `cancelled`, watches end.
   * Resolves when the connections are closed, after one second at most.
   * @throws LatticeError `unavailable`, after all that, if a document has lost edits
   */
  close(): Promise<void>;
}

/** What a client needs from its environment. */
export interface ClientWorld {
  readonly platform: Platform;
  readonly transport: Transport;
  /**
   * Registers `look` to be called whenever connections may have died unnoticed and should be
   * checked. Returns a function that unregisters it. Only environments where this can happen
   * provide it.
   */
  readonly onDoubt?: (look: () => void) => () => void;
  /** Whether this is the client through which a node serves many others. */
  readonly isOfNode?: boolean;
}

/**
 * Connects to a cluster. Resolves when a node has answered and sent its routing table.
 *
 * @throws LatticeError `invalid_argument` for invalid options, `unavailable` if no join address
 *   answers within `timeoutMs`, `incompatible` if the cluster or its version does not match,
 *   `unauthenticated` if it does not know who you are
 */
export async function connectWith<F>(
  options: ConnectOptions,
  world: ClientWorld,
): Promise<Client<F>> {
  const settings = checkConnectOptions(options);
  const offline =
    options.offline === undefined
      ? undefined
      : new (await import("./offline/offline.ts")).Offline(options.offline, world.transport);
  const connection = new Connection(settings, {
    ...world,
    transport: (offline ?? world).transport,
  });
  const close = (): Promise<void> => connection.close();
  await (offline?.start(connection) ?? connection.opened());
  const { watch, lacks } = connection;
  const { call: send } = offline ?? connection;
  const { awaitWatches: awaitsByDefault = false } = options;
  const call: HandleCallee["call"] = (request) =>
    (request.options.awaitWatches ?? awaitsByDefault) &&
    mayWrite(request, connection.table.functions.get(request.functionName))
      ? awaitWatches(connection, send(request), request.options)
      : send(request);
  const source: HandleCallee = { call, watch, lacks };
  const client = {
    ...searcherOf<F>({ ...source, bound: () => connection.boundToUser(call) }),
    get: <N extends keyof F & string>(functionName: N, key: string) => {
      checkKey(key);
      return handleOf(source, functionName, key) as HandleOf<F, N>;
    },
    open: async <N extends keyof F & string>(functionName: N, key: string) => {
      checkKey(key);
      return (offline ?? connection).open<F[N]>(functionName, key);
    },
    token: () => connection.token(),
    status: () => connection.presence.status,
    events: () => connection.presence.events(),
    close,
    [storeControls]: connection satisfies StoreControls,
  };
  return asyncDisposable(client, close);
}

let documents: typeof Documents | undefined;

/** Lazily loads the module for collaborative documents, including Yjs. */
export async function loadDocuments(): Promise<typeof Documents> {
  return (documents ??= await import("./documents/open-document.ts"));
}

export class Connection implements NodeLinksEvents {
  readonly presence: Presence;
  readonly identity: Identity;
  readonly dependants = new Set<Documents.Dependant>();
  readonly awaitedLists = new Set<() => Promise<void>>();
  readonly #settings: ConnectSettings;
  readonly platform: Platform;
  readonly table = new RoutingTable();
  readonly aborts = new AbortListeners();
  readonly links: NodeLinks;
  readonly #time: ClusterTime;
  readonly #caller: Caller;
  readonly #call: Caller["call"];
  readonly #watches: Watches;
  /** Join addresses that belong to another cluster or version, with the reason. */
  readonly #mismatches = new Map<string, string>();
  #opening:
    { resolve: () => void; reject: (error: LatticeError) => void; isOwnNode: boolean } | undefined;
  #openTimer: Timer | undefined;
  /** The expected cluster name: from the settings, or else from the first node that answered. */
  #cluster: string;
  /** Whether a login has failed, which proves that a node is reachable. */
  #wasRefused = false;
  #closing: Promise<void> | undefined;
  readonly #endLooks: (() => void) | undefined;

  constructor(
    settings: ConnectSettings,
    { platform, transport, onDoubt, isOfNode = false }: ClientWorld,
  ) {
    this.#settings = settings;
    this.platform = platform;
    const { table, aborts } = this;
    this.#cluster = settings.cluster;
    const links = new NodeLinks({
      ...settings,
      caller: platform.ids.unique(),
      platform,
      transport,
      table,
      isOfNode,
      events: this,
    });
    const partition = (functionName: string, key: string): number =>
      partitionOf(functionName, key, table.partitionCount);
    this.links = links;
    this.#time = new ClusterTime(platform.clock);
    this.#caller = new Caller({
      ...settings,
      platform,
      table,
      links,
      clusterTime: this.#time,
      partitionOf: partition,
      aborts,
    });
    const { tracer } = platform;
    const { call } = this.#caller;
    this.#call = tracer === undefined ? call : traced(tracer, call);
    this.#watches = new Watches({
      platform,
      table,
      links,
      partitionOf: partition,
      aborts,
    });
    this.identity = new Identity(settings.hasFixedToken);
    this.presence = new Presence(platform, this.identity, () => links.problem());
    this.#endLooks = onDoubt?.(() => {
      links.look();
    });
  }

  get call(): Caller["call"] {
    return this.#call;
  }

  /** Returns a `call` that fails once the user has changed, for work that takes several calls. */
  boundToUser(call = this.#call): Caller["call"] {
    const { user } = this.identity;
    return (request) =>
      user === this.identity.user ? call(request) : Promise.reject(userChangedError());
  }

  readonly watch: HandleCallee["watch"] = (request) => {
    const watch = this.#watches.watch(request);
    if (request.query !== eventStream) return watch;
    const read = () => new EventReader({ call: this.boundToUser(), watch: this.watch }, request);
    return { ...watch, [Symbol.asyncIterator]: read };
  };

  readonly syncWatches = (): Promise<unknown> =>
    Promise.all([this.#watches.syncAll(), ...[...this.awaitedLists].map((sync) => sync())]);

  get gate(): CallGate | undefined {
    return this.#caller.gate;
  }

  useGate(create: typeof CallGate): CallGate {
    return this.#caller.useGate(create);
  }

  whyNoValue(request: WatchRequest): string {
    return this.links.isConnected
      ? this.#watches.whyNoValue(request)
      : `no node could be reached: ${this.links.problem()}`;
  }

  readonly lacks = (functionName: string, operation: string): boolean => {
    const { handlers = [], queries = [] } = this.table.functions.get(functionName) ?? {};
    return !handlers.includes(operation) && !queries.includes(operation);
  };

  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  check({ functionName, operation, input }: HandleCall): void {
    encodeInput(catalogueEntry(this.table, functionName), operation, input);
  }

  /** @param user the user who asked for the document, and whose copy `store` holds */
  async open<F>(
    functionName: string,
    key: string,
    store?: CopyStore,
    user = this.identity.user,
  ): Promise<LiveDocument<F>> {
    const { openDocument } = await loadDocuments();
    if (user === this.identity.user) return openDocument(this, functionName, key, store);
    await store?.close();
    throw userChangedError();
  }

  token(): string {
    const { session } = this.#settings;
    if (session !== undefined) return session.token(this.table.partitionCount);
    throw new LatticeError(
      "failed_precondition",
      "this client has no session: connect it with { session: true }",
    );
  }

  /**
   * Dials the join addresses, and resolves when a routing table has arrived.
   * @param isOwnNode the node runs in this process, so connecting fails at once if it is leaving
   */
  opened({ isOwnNode = false } = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject, isOwnNode };
      this.#openTimer = this.platform.timers.after(this.#settings.timeoutMs, () => {
        this.#openFailed(this.#unreachable());
      });
      this.links.start();
    });
  }

  welcomed(link: NodeLink, welcome: WelcomeMessage): boolean {
    this.#checkCluster(link, welcome.cluster);
    const verdict = this.identity.meet(loginOf(link.token, welcome), this.links.isConnected);
    if (verdict === "changed") this.#userChanged(link);
    return verdict !== "unsure";
  }

  #checkCluster(link: NodeLink, cluster: string): void {
    // The name is pinned, because another cluster may later reuse a dead node's address.
    this.#cluster ||= cluster;
    if (cluster === this.#cluster) return;
    const message = `it belongs to cluster "${cluster}", not to "${this.#cluster}"`;
    this.#mismatches.set(link.address, message);
    throw new LatticeError("incompatible", message);
  }

  /** Ends all that the former user has begun, before the link of the new one can carry it. */
  #userChanged(link: NodeLink): void {
    const error = userChangedError();
    const message = `the client's user is now ${this.identity.principal}`;
    this.platform.logger.warn(message);
    this.#caller.userChanged(error);
    this.#watches.userChanged(error);
    this.links.dropOthers(link);
    this.presence.userChanged(message);
    for (const dependant of [...this.dependants]) dependant.userChanged(error);
  }

  message(link: NodeLink, message: Message): void {
    switch (message.type) {
      case "reply":
        this.#caller.replied(link, message);
        break;
      case "failure":
        this.#caller.failed(link, message);
        break;
      case "inspected":
        this.gate?.inspected(message);
        break;
      case "table":
        this.#tableCame(link, message);
        break;
      case "time":
        this.#time.learn(message.time);
        break;
      case "echo":
        if (!message.reply) link.send({ type: "echo", reply: true });
        break;
      case "snapshot":
      case "change":
        this.#watches.changed(link, message);
        break;
      case "synced":
        this.#watches.synced(link, message);
        break;
      case "watch-end":
        this.#watches.ended(link, message);
        break;
      default:
      // The link has dealt with all other messages that its decoder accepts.
    }
  }

  #tableCame(link: NodeLink, message: TableMessage): void {
    let change;
    try {
      change = this.table.apply(message);
    } catch (error) {
      this.platform.logger.error("refused a routing table", { node: link.node, error });
      link.problem = error instanceof Error ? error.message : String(error);
      link.terminate();
      return;
    }
    if (change.members) this.links.membersChanged();
    if (change.members || change.primaries) {
      this.#caller.primariesChanged();
      this.routesChanged();
    }
    if (message.full) this.#openSucceeded(message.partitionCount);
  }

  routesChanged(): void {
    this.presence.update(this.links.isConnected);
    if (this.table.partitionCount === 0) return;
    this.#caller.routesChanged();
    this.#watches.routesChanged();
  }

  lost(link: NodeLink): void {
    if (this.#caller.evacuate(link)) link.drop(noAnswer);
  }

  drained(link: NodeLink): void {
    this.#caller.drained(link);
  }

  ended(link: NodeLink, refused: Refusal | undefined): void {
    if (refused !== undefined) this.#refused(link, refused);
    if (this.#opening !== undefined) this.#giveUpIfHopeless();
    this.#watches.linkEnded(link);
    this.#caller.linkEnded(link);
    const isAwaited = this.#opening !== undefined || this.#caller.pendingCount > 0;
    if (isAwaited && !this.links.isConnected) this.links.hurry();
  }

  #refused(link: NodeLink, { code, message, error }: Refusal): void {
    this.#wasRefused = true;
    if (code === "cluster_mismatch" || code === "protocol_mismatch") {
      this.#mismatches.set(link.address, message);
    } else if (code === "unauthenticated") {
      if (error) this.#openFailed(error);
      this.#denied(message);
    } else if (code === "leaving" && this.#opening?.isOwnNode === true) {
      this.#openFailed(new LatticeError("unavailable", message));
    }
  }

  /**
   * Handles a node's rejection of the credentials. A pending `connect` fails. Waiting calls fail
   * too, unless another link is open.
   */
  #denied(why: string): void {
    const error = new LatticeError("unauthenticated", why);
    this.#openFailed(error);
    if (this.links.isConnected) return;
    this.presence.refused(why);
    this.#caller.denied(error);
    if (this.#settings.hasFixedToken) this.#watches.fail(error);
  }

  /** Fails `connect` early if every join address belongs to another cluster or version. */
  #giveUpIfHopeless(): void {
    const { nodes } = this.#settings;
    if (!nodes.every((address) => this.#mismatches.has(address))) return;
    const why = nodes.map(
      (address) => `${withoutLogin(address)}: ${this.#mismatches.get(address) ?? ""}`,
    );
    this.#openFailed(new LatticeError("incompatible", `connect: ${why.join("; ")}`));
  }

  #unreachable(): LatticeError {
    const { nodes, timeoutMs } = this.#settings;
    const [outcome, advice] = this.#wasRefused
      ? ["let this client in within", "try again, or allow more time with timeoutMs"]
      : ["answered in", "start a node there, or give the address of a running one"];
    return new LatticeError(
      "unavailable",
      `connect: none of ${nodes.map(withoutLogin).join(", ")} ${outcome} ${timeoutMs} ms ` +
        `(${this.links.problem()}); ${advice}`,
      { retryAfterMs: timeoutMs },
    );
  }

  #openSucceeded(partitionCount: number): void {
    if (this.#opening === undefined) return;
    try {
      this.#settings.session?.checkCluster(partitionCount);
    } catch (error) {
      this.#openFailed(error as LatticeError);
      return;
    }
    this.#openTimer?.cancel();
    this.#opening.resolve();
    this.#opening = undefined;
  }

  #openFailed(error: LatticeError): void {
    const { reject } = this.#opening ?? {};
    this.#opening = undefined;
    if (reject === undefined) return;
    void this.close().then(() => {
      reject(error);
    });
  }

  close(): Promise<void> {
    if (this.#closing !== undefined) return this.#closing;
    const waits = [this.gate, ...this.dependants].flatMap((one) => one?.close() ?? []);
    if (waits.length === 0) return (this.#closing = this.#end());
    this.#closing = Promise.allSettled(waits).then(() => this.#end());
    return this.#closing.then(async () => {
      await Promise.all(waits);
    });
  }

  #end(): Promise<void> {
    return new Promise((resolve) => {
      this.#openTimer?.cancel();
      this.#endLooks?.();
      this.presence.close();
      this.#watches.close();
      this.#caller.close();
      const timer = this.platform.timers.after(closeTimeoutMs, () => {
        this.links.terminate();
      });
      this.links.close(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}
