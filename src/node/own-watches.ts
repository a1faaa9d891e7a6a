/**
 * `watch()` of a node's own handles, and its searches. The key may be led by another node, and its primary may
 * change: clients can already follow that. So a node watches through a client in its own process,
 * which connects with the first watch.
 */
import type { HandleCallee, HandleWatch } from "../definition/calling/handle.ts";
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
  #isClosed = false;

  constructor(connect: () => Promise<WatchingClient>) {
    this.#connect = connect;
  }

  /** For searches. */
  readonly call: HandleCallee["call"] = async (request) => (await this.#connected()).call(request);

  /** Every iteration is a watch of its own; it ends with the node. */
  readonly watch = (request: HandleWatch): AsyncIterable<unknown> => ({
    [Symbol.asyncIterator]: () => this.#start(request),
  });

  #start(request: HandleWatch): AsyncIterator<unknown> {
    const begun = this.#connected().then((client) => client.watch(request)[Symbol.asyncIterator]());
    // The error is thrown to whoever asks for the next value.
    begun.catch(nothing);
    return {
      next: async () => (await begun).next(),
      return: async () => {
        await begun.then((values) => values.return?.(), nothing);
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

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#client?.then((client) => client.close(), nothing);
  }
}

function nothing(): void {
  return;
}
