/**
 * Runs the watches of a node's own handles. A key may be led by another node, and its
 * primary may change. Clients already handle that, so the node uses a client in its own process,
 * which connects on first use.
 */
import type { HandleCallee, HandleWatch } from "../definition/calling/handle.ts";
import type { Watch } from "../definition/calling/watch.ts";
import { noop } from "../model/empty.ts";
import { LatticeError } from "../model/error.ts";

/**
 * The part of a client that a node needs for its own watches. It is injected, because this layer
 * must not import `client`.
 */
export interface WatchingClient {
  readonly call: HandleCallee["call"];
  readonly watch: HandleCallee["watch"];
  readonly syncWatches: () => Promise<unknown>;
  /** Ends the client's watches at once, and resolves when its connections are closed. */
  close(): Promise<void>;
}

export class OwnWatches {
  readonly #connect: () => Promise<WatchingClient>;
  #client: Promise<WatchingClient> | undefined;
  /** The searches and watches that have not ended. */
  readonly #uses = new Set<object>();
  #isClosed = false;

  constructor(connect: () => Promise<WatchingClient>) {
    this.#connect = connect;
  }

  /** Sends a built-in query through the node's own client. */
  readonly call: HandleCallee["call"] = async (request) => {
    const use = {};
    this.#uses.add(use);
    try {
      return await (await this.#connected()).call(request);
    } finally {
      this.#uses.delete(use);
    }
  };

  /** Watches a key. Each iteration starts a separate watch, which ends when the node stops. */
  readonly watch = (request: HandleWatch): Watch<unknown> => {
    // All running loops use the same client, because it is kept until the last has ended.
    let current: { readonly client: WatchingClient; readonly watch: Watch<unknown> } | undefined;
    const on = (client: WatchingClient): Watch<unknown> => {
      if (current?.client !== client) current = { client, watch: client.watch(request) };
      return current.watch;
    };
    return {
      request,
      sync: async () => (await this.#client?.then((client) => on(client).sync(), noop)) === true,
      [Symbol.asyncIterator]: () => this.#start(on),
    };
  };

  readonly syncWatches = async (): Promise<unknown> =>
    this.#client?.then((client) => client.syncWatches(), noop);

  #start(watchOn: (client: WatchingClient) => Watch<unknown>): AsyncIterator<unknown> {
    const begun = this.#connected().then((client) => watchOn(client)[Symbol.asyncIterator]());
    // The caller of `next()` gets the error.
    begun.catch(noop);
    this.#uses.add(begun);
    const end = (): void => void this.#uses.delete(begun);
    return {
      next: () => {
        const next = begun.then((values) => values.next());
        next.then(({ done }) => done === true && end(), end);
        return next;
      },
      return: async () => {
        end();
        await begun.then((values) => values.return?.(), noop);
        return { done: true, value: undefined };
      },
    };
  }

  #connected(): Promise<WatchingClient> {
    if (this.#isClosed) {
      return Promise.reject(new LatticeError("unavailable", "this node has stopped"));
    }
    if (this.#client === undefined) {
      const client = this.#connect();
      this.#client = client;
      client.catch(() => {
        this.#client = undefined;
      });
    }
    return this.#client;
  }

  /** Disconnects the client unless a search or watch is open. The next use connects again. */
  rest(): void {
    if (this.#uses.size > 0) return;
    void this.#client?.then((client) => client.close(), noop);
    this.#client = undefined;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#client?.then((client) => client.close(), noop);
  }
}
