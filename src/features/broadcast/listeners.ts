/**
 * Tracks this node's broadcast listeners by key. Listeners normally connect to the key's primary.
 * For clients that cannot reach it, it subscribes at the primary and relays the broadcasts: once per
 * key, or once per key and principal if only the primary can tell who may listen.
 *
 * Nothing is buffered: a listener misses broadcasts while its connection is congested.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { noCallOptions } from "../../definition/calling/call-options.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import { denial, isGranted } from "../../model/principal.ts";
import { broadcastsOperation } from "../../model/readings.ts";
import type { Value } from "../../model/value.ts";
import type { ConnectedClient } from "../../runtime/clients/connected-client.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { syncTimeoutMs, type WatchMessage } from "../../wire/messages.ts";
import { openChangesFeature } from "../transactions/open-changes.ts";
import { crowding } from "../watch/subscriptions/limits.ts";
import type { LinkId } from "../watch/subscriptions/watcher.ts";
import { isOpenToAll, judgedAs, judgeOf, type Judge } from "./access.ts";

/** Identifies a listener by its connection and its watch id. */
interface ListenerId {
  readonly link: LinkId;
  readonly id: number;
}

interface Listener extends ListenerId {
  readonly audience: Audience;
  /** The id by which the listener is judged, or "" if it may hear everything. */
  readonly principal: string;
  /** Whether it has been confirmed, and so hears broadcasts. */
  isAdmitted: boolean;
}

/** The listeners of one key. */
interface Audience {
  /** Its name in `#served` or `#relayed`. */
  readonly name: string;
  readonly address: EntityAddress;
  readonly listeners: Set<Listener>;
  /** The broadcasts relayed from the primary, or `undefined` if this node serves the key itself. */
  readonly source: AsyncIterator<unknown> | undefined;
}

export class Listeners {
  readonly #runtime: Runtime;
  /**
   * The listeners of keys that this node serves. A key that has moved here may also be in
   * `#relayed`, in which case the node relays to itself.
   */
  readonly #served = new Map<EntityName, Audience>();
  readonly #relayed = new Map<string, Audience>();
  readonly #links = new Map<LinkId, Map<number, Listener>>();
  #count = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Adds a listener. The client gets an empty snapshot as confirmation, or `watch-end` if it is
   * refused.
   */
  add(client: ConnectedClient, message: WatchMessage): void {
    const { link } = client;
    const { id } = message;
    this.remove(link, id);
    const principal = judgedAs(client.principal, message);
    let audience: Audience;
    try {
      audience = this.#audienceFor(client, principal, message);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#tellEnd({ link, id }, error, message);
      return;
    }
    const listener = { link, id, audience, principal, isAdmitted: false };
    audience.listeners.add(listener);
    this.#links.set(link, (this.#links.get(link) ?? new Map<number, Listener>()).set(id, listener));
    this.#count += 1;
    if (principal === "" || audience.source !== undefined) return this.#admit(listener);
    // A transaction that has been answered may have changed who may listen.
    const { changes } = this.#runtime.use(openChangesFeature);
    const open = changes.ofKey(audience.address);
    if (open.length === 0) return this.#judgeNew(listener, true);
    void changes
      .whenOver(open, syncTimeoutMs)
      .then((stuck) => this.#runtime.defects.run(() => this.#judgeNew(listener, !stuck)));
  }

  #judgeNew(listener: Listener, isCurrent: boolean): void {
    const { address, listeners } = listener.audience;
    if (!listeners.has(listener)) return;
    let refusal: LatticeError | undefined = elsewhere(address);
    try {
      if (isCurrent) refusal = judgeOf(this.#runtime, address)(listener.principal);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      refusal = error;
    }
    if (refusal === undefined) return this.#admit(listener);
    this.remove(listener.link, listener.id);
    this.#tellEnd(listener, refusal, address);
  }

  #admit(listener: Listener): void {
    listener.isAdmitted = true;
    this.#push(listener, noBytes);
  }

  /** Removes a listener. Unknown ids are ignored. */
  remove(link: LinkId, id: number): void {
    const ofLink = this.#links.get(link);
    const listener = ofLink?.get(id);
    if (ofLink === undefined || listener === undefined) return;
    ofLink.delete(id);
    if (ofLink.size === 0) this.#links.delete(link);
    this.#count -= 1;
    const { name, listeners, source } = listener.audience;
    listeners.delete(listener);
    if (listeners.size > 0) return;
    (source === undefined ? this.#served : this.#relayed).delete(name);
    void source?.return?.();
  }

  linkClosed(link: LinkId): void {
    for (const id of this.#links.get(link)?.keys() ?? []) this.remove(link, id);
  }

  /**
   * Ends a partition's listeners if this node no longer serves it, so that they reconnect to its
   * new primary.
   */
  partitionChanged(partition: PartitionId): void {
    if (this.#served.size === 0 || this.#runtime.partitions.isServing(partition)) return;
    for (const audience of this.#served.values()) {
      if (audience.address.partition === partition)
        this.#end(audience, elsewhere(audience.address));
    }
  }

  /** Sends encoded broadcasts to the listeners of a key that this node serves. */
  send(name: EntityName, broadcasts: readonly Uint8Array[]): void {
    const audience = this.#served.get(name);
    if (audience !== undefined) for (const value of broadcasts) this.#sendAll(audience, value);
  }

  /** Dismisses the listeners whom a key no longer admits. Its state or its code may have changed since they came. */
  judge(name: EntityName): void {
    const audience = this.#served.get(name);
    let judge: Judge | undefined;
    if (audience !== undefined)
      this.#dismiss(audience, (id) => (judge ??= judgeOf(this.#runtime, audience.address))(id));
  }

  #dismiss({ listeners, address }: Audience, judge: Judge): void {
    for (const listener of listeners) {
      if (!listener.isAdmitted || listener.principal === "") continue;
      const refusal = judge(listener.principal);
      if (refusal === undefined) continue;
      this.remove(listener.link, listener.id);
      this.#tellEnd(listener, refusal, address);
    }
  }

  /**
   * Checks a new listener's grants and limits, and returns the group of listeners that it
   * joins.
   * @throws LatticeError if the listener is refused
   */
  #audienceFor(client: ConnectedClient, principal: string, message: WatchMessage): Audience {
    const { functionName, key, forward } = message;
    const { registry, addresses, partitions } = this.#runtime;
    checkKey(key);
    if (!isGranted(client.principal, "watch", functionName, key)) {
      throw denial(client.principal, "watch", functionName, key);
    }
    const registered = registry.find(functionName);
    if (registered.isStateless) {
      throw new LatticeError(
        "invalid_argument",
        `${functionName} has no state, so it cannot broadcast`,
      );
    }
    const address = addresses.of(functionName, key);
    const isServed = partitions.isServing(address.partition);
    if (!isServed && forward !== true) throw elsewhere(address);
    this.#checkRoom(client.link);
    if (!isServed) return this.#relaying(address, isOpenToAll(registered) ? "" : principal);
    return this.#serving(address);
  }

  #checkRoom(link: LinkId): void {
    const refusal = crowding({ node: this.#count, link: this.#links.get(link)?.size ?? 0 });
    if (refusal !== undefined) throw new LatticeError(refusal.code, refusal.message);
  }

  #serving(address: EntityAddress): Audience {
    return this.#served.getOrInsertComputed(address.name, (name) => ({
      name,
      address,
      listeners: new Set(),
      source: undefined,
    }));
  }

  /** @param principal whom the primary is to judge, or "" for a relay that all listeners share */
  #relaying(address: EntityAddress, principal: string): Audience {
    const { functionName, key } = address;
    return this.#relayed.getOrInsertComputed(JSON.stringify([address.name, principal]), (name) => {
      const watch = { query: broadcastsOperation, input: undefined, options: noCallOptions };
      const broadcasts = this.#runtime.follow({ functionName, key, principal, ...watch });
      const source = broadcasts[Symbol.asyncIterator]();
      const audience: Audience = { name, address, listeners: new Set(), source };
      void this.#relay(audience, source, principal === "");
      return audience;
    });
  }

  async #relay(
    audience: Audience,
    source: AsyncIterator<unknown>,
    isShared: boolean,
  ): Promise<void> {
    const { registry } = this.#runtime;
    let reason = new LatticeError("unavailable", "this node cannot relay the key's broadcasts now");
    try {
      for await (const value of { [Symbol.asyncIterator]: () => source }) {
        // After a deploy that has added a rule, the listeners must come again to be judged.
        if (isShared && !isOpenToAll(registry.find(audience.address.functionName)))
          this.#dismiss(audience, () => reason);
        this.#sendAll(audience, encodeValue(value as Value));
      }
    } catch (error) {
      if (error instanceof LatticeError) reason = error;
    }
    this.#end(audience, reason);
  }

  #sendAll({ listeners }: Audience, value: Uint8Array): void {
    const { clients } = this.#runtime;
    for (const listener of listeners)
      if (listener.isAdmitted && clients.hasRoom(listener.link)) this.#push(listener, value);
  }

  #push({ link, id }: ListenerId, value: Uint8Array): void {
    this.#runtime.clients.push(link, { type: "snapshot", id, version: "", degraded: false, value });
  }

  #end({ listeners, address }: Audience, reason: LatticeError): void {
    for (const listener of listeners) {
      this.remove(listener.link, listener.id);
      this.#tellEnd(listener, reason, address);
    }
  }

  #tellEnd(
    { link, id }: ListenerId,
    { code, message }: LatticeError,
    { functionName, key }: Pick<EntityAddress, "functionName" | "key">,
  ): void {
    const { clients, routes, addresses } = this.#runtime;
    const primary =
      code === "not_owner" ? routes.primaryOf(addresses.of(functionName, key).partition) : "";
    clients.push(link, { type: "watch-end", id, code, message, primary });
  }
}

function elsewhere({ name }: EntityAddress): LatticeError {
  return new LatticeError("not_owner", `${name} is served elsewhere`);
}
