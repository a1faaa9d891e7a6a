/**
 * Forwards watches of keys that another node serves, for clients that cannot reach it, as behind a
 * load balancer or a firewall. This node watches each key once for all its clients, and
 * sends them whole values.
 */
import { encodeBase64 } from "../../codec/base64.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { HandleCallee, HandleWatch } from "../../definition/calling/handle.ts";
import type { LinkId } from "./subscriptions/watcher.ts";
import { LatticeError } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import type {
  SnapshotMessage,
  SyncedMessage,
  WatchEndMessage,
  WatchMessage,
} from "../../wire/messages.ts";
import { watchFailureOf } from "./query-outcome.ts";
import { SharedWatches, type Follower, type Subscription } from "./shared-watches.ts";

type ForwardedNews = SnapshotMessage | SyncedMessage | WatchEndMessage;

export interface ForwardedWatchesOptions {
  /** A prefix, unique to this process, for the version strings of watched values. */
  readonly tag: string;
  readonly follow: HandleCallee["watch"];
  /** Sends a message to a client. Returns false if the connection is now congested. */
  send(link: LinkId, message: ForwardedNews): boolean;
}

/** An encoded value and its version, shared by all its watchers. */
type Shown = Pick<SnapshotMessage, "version" | "value">;

export class ForwardedWatches {
  readonly #options: ForwardedWatchesOptions;
  readonly #shared: SharedWatches<Shown>;
  readonly #links = new Map<LinkId, ForwardingLink>();
  #versions = 0;

  constructor(options: ForwardedWatchesOptions) {
    this.#options = options;
    this.#shared = new SharedWatches((value) => ({
      version: `${options.tag}>${(++this.#versions).toString(36)}`,
      value: value === undefined ? new Uint8Array(0) : encodeValue(value as Value),
    }));
  }

  get count(): number {
    let count = 0;
    for (const { watches } of this.#links.values()) count += watches.size;
    return count;
  }

  /** The size of the inputs of a connection's watches. */
  inputBytesOf(link: LinkId): number {
    const watches = [...(this.#links.get(link)?.watches.values() ?? [])];
    return watches.reduce((bytes, { inputBytes }) => bytes + inputBytes, 0);
  }

  /**
   * Starts forwarding a watch that has already been validated and authorized.
   * @param principal the watcher's id, because a query's result may depend on its caller
   */
  watch(link: LinkId, message: WatchMessage, principal: string): void {
    const { id, functionName, key, field, query, input } = message;
    this.unwatch(link, id);
    const on = this.#linkOf(link);
    const asked = query ? [field, encodeBase64(input), principal] : [];
    const readFrom = message.readsAny === true ? ("any" as const) : undefined;
    const { maxUpdatesPerSecond } = message;
    const options = { maxUpdatesPerSecond, readFrom, awaitWatches: false };
    const name = JSON.stringify([functionName, key, options, ...asked]);
    const request = {
      functionName,
      key,
      query: query ? field : undefined,
      principal,
      options,
      input: input.length === 0 ? undefined : decodeValue(input),
    };
    const follower = new ForwardedWatch(message, on, request, () => {
      this.#forget(link, id);
    });
    on.watches.set(id, follower);
    this.#follow(follower, name);
  }

  #follow(follower: ForwardedWatch, name: string): void {
    follower.subscription?.leave();
    follower.upstream = name;
    const watch = () => this.#options.follow(follower.request);
    follower.subscription = this.#shared.follow(name, watch, follower);
  }

  /** Resolves with whether this node has a value for a watch that includes all answered calls. */
  async sync(link: LinkId, id: number): Promise<boolean> {
    const follower = this.#links.get(link)?.watches.get(id);
    if (follower === undefined) return false;
    // A sync overrides the rate limit, which must still hold for the other clients.
    const own = `${link}/${id}`;
    const isLimited = (follower.request.options.maxUpdatesPerSecond ?? 0) > 0;
    if (isLimited && follower.upstream !== own) this.#follow(follower, own);
    return follower.subscription!.sync();
  }

  /** Sends the answer to a `sync` behind the newest value. */
  acknowledge(link: LinkId, synced: SyncedMessage): void {
    this.#links.get(link)?.watches.get(synced.id)?.acknowledge(synced);
  }

  unwatch(link: LinkId, id: number): void {
    this.#links.get(link)?.watches.get(id)?.subscription?.leave();
    this.#forget(link, id);
  }

  /** Ends the chosen watches, and tells their clients why. */
  endWhere(isChosen: (request: HandleWatch) => boolean, why: LatticeError): void {
    for (const { watches } of this.#links.values()) {
      for (const watch of watches.values()) {
        if (!isChosen(watch.request)) continue;
        watch.subscription?.leave();
        watch.end(why);
      }
    }
  }

  linkClosed(link: LinkId): void {
    for (const id of [...(this.#links.get(link)?.watches.keys() ?? [])]) this.unwatch(link, id);
  }

  /** Resumes sending on a connection that is no longer congested. */
  drained(link: LinkId): void {
    const on = this.#links.get(link);
    if (on === undefined) return;
    on.isBlocked = false;
    for (const watch of on.watches.values()) watch.goOn();
  }

  #linkOf(link: LinkId): ForwardingLink {
    let on = this.#links.get(link);
    if (on === undefined) {
      on = {
        watches: new Map(),
        isBlocked: false,
        send: (message) => this.#options.send(link, message),
      };
      this.#links.set(link, on);
    }
    return on;
  }

  #forget(link: LinkId, id: number): void {
    const on = this.#links.get(link);
    on?.watches.delete(id);
    if (on?.watches.size === 0) this.#links.delete(link);
  }
}

interface ForwardingLink {
  readonly watches: Map<number, ForwardedWatch>;
  isBlocked: boolean;
  send(message: ForwardedNews): boolean;
}

/**
 * One client's forwarded watch. While its connection is congested, only the newest value is kept.
 */
class ForwardedWatch implements Follower<Shown> {
  readonly #id: number;
  readonly #link: ForwardingLink;
  readonly #ended: () => void;
  /** The version of the value that the client has. */
  #version: string;
  #unsent: Shown | undefined;
  #synced: SyncedMessage | undefined;
  /** The name of the shared watch that supplies the values. */
  upstream = "";
  readonly inputBytes: number;
  subscription: Subscription | undefined;
  readonly request: HandleWatch;

  constructor(
    { id, resume, input }: WatchMessage,
    link: ForwardingLink,
    request: HandleWatch,
    ended: () => void,
  ) {
    this.request = request;
    this.#id = id;
    this.#version = resume;
    this.inputBytes = input.length;
    this.#link = link;
    this.#ended = ended;
  }

  show(shown: Shown): void {
    this.#unsent = shown.version === this.#version ? undefined : shown;
    this.goOn();
  }

  acknowledge(synced: SyncedMessage): void {
    if (synced.round >= (this.#synced?.round ?? 0)) this.#synced = synced;
    this.goOn();
  }

  goOn(): void {
    if (this.#link.isBlocked) return;
    if (this.#unsent !== undefined) this.#sendValue(this.#unsent);
    if (this.#synced !== undefined && !this.#link.send(this.#synced)) this.#link.isBlocked = true;
    this.#synced = undefined;
  }

  #sendValue({ version, value }: Shown): void {
    this.#unsent = undefined;
    this.#version = version;
    const message = { type: "snapshot", id: this.#id, version, degraded: false, value } as const;
    if (!this.#link.send(message)) this.#link.isBlocked = true;
  }

  end(thrown?: unknown): void {
    this.#ended();
    const error =
      thrown instanceof LatticeError
        ? thrown
        : new LatticeError("unavailable", "this node cannot forward the watch now");
    this.#link.send({ type: "watch-end", id: this.#id, ...watchFailureOf(error), primary: "" });
  }
}
