/** Lets the calls that are made before an application has its first client wait for it. */
import type { Client } from "../client/client.ts";
import { LatticeError } from "../model/error.ts";
import { realTimers } from "./scope.ts";

const waitMsMax = 30_000;

export class FirstClient<F> {
  #client: Client<F> | undefined;
  readonly #waiting = new Set<(client: Client<F>) => void>();

  constructor(client: Client<F> | undefined) {
    this.#client = client;
  }

  /** Whether a call for `client` is one for the first client, which may not be known yet. */
  mayBe(client: Client<F> | undefined): boolean {
    return this.#client === undefined || this.#client === client;
  }

  /** Makes the waiting calls in order, if this is the first client. */
  offer(client: Client<F> | undefined): void {
    if (client === undefined || this.#client !== undefined) return;
    // A call that is made meanwhile joins the end of the queue.
    for (const call of this.#waiting) call(client);
    this.#waiting.clear();
    this.#client = client;
  }

  /** Runs `call` as soon as there is a client. Rejects with `unavailable` if none comes in time. */
  readonly use = <R>(call: (client: Client<F>) => Promise<R>): Promise<R> => {
    if (this.#client !== undefined) return call(this.#client);
    return new Promise((resolve, reject) => {
      const timer = realTimers.after(waitMsMax, () => {
        this.#waiting.delete(run);
        const why = `the provider has had no client for ${waitMsMax / 1_000} s; the call did not run`;
        reject(new LatticeError("unavailable", why));
      });
      const run = (client: Client<F>): void => {
        timer.cancel();
        resolve(call(client));
      };
      this.#waiting.add(run);
    });
  };
}
