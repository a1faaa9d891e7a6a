/**
 * `watch()` of a node's own handles, and its searches. The key may be led by another node, and its primary may
 * change: clients can already follow that. So a node watches through a client in its own process,
 * which connects with the first watch.
 */
import type { HandleCallee, HandleWatch } from "../definition/calling/handle.ts";
import { noop } from "../model/empty.ts";
import { LatticeError } from "../model/error.ts";

/**
 * The part of a client that is needed here; it is injected, because this layer must not import
 * `client`.
 */
export interface WatchingClient {
  readonly call: HandleCallee["call"];
  readonly watch: HandleCallee["watch"];
  /** Ends its watches at once; resolves when its connections are gone. */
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

  /** For searches. */
  readonly call: HandleCallee["call"] = async (request) => {
    const use = {};
    this.#uses.add(use);
    try {
      return await (await this.#connected()).call(request);
    } finally {
      this.#uses.delete(use);
    }
  };

  /** Every iteration is a watch of its own; it ends with the node. */
  readonly watch = (request: HandleWatch): AsyncIterable<unknown> => ({
    [Symbol.asyncIterator]: () => this.#start(request),
  });

  #start(request: HandleWatch): AsyncIterator<unknown> {
    const begun = this.#connected().then((client) => client.watch(request)[Symbol.asyncIterator]());
    // The error is thrown to whoever asks for the next value.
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

  /** Disconnects, unless something is under way; the next use connects again. */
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
