/** Lets the calls that are made before an application has its first client wait for it. */
import type { Client } from "../client/client.ts";
import { LatticeError } from "../model/error.ts";
import { realTimers } from "./scope.ts";

const waitMsMax = 30_000;

export class FirstClient<F> {
  #client: Client<F> | undefined;
  readonly #waiting = new Set<{ run(client: Client<F>): void; fail(error: Error): void }>();
  /** Called when a call begins to wait. */
  onWait: (() => void) | undefined;

  constructor(client: Client<F> | undefined) {
    this.#client = client;
  }

  /** Whether `client` is the first client, or there has been none yet. */
  mayBe(client: Client<F> | undefined): boolean {
    return this.#client === undefined || this.#client === client;
  }

  /** Makes the waiting calls in order, if this is the first client. */
  offer(client: Client<F> | undefined): void {
    if (client === undefined || this.#client !== undefined) return;
    // A call that is made meanwhile joins the end of the queue.
    for (const call of this.#waiting) call.run(client);
    this.#waiting.clear();
    this.#client = client;
  }

  /** Fails the calls that are waiting. */
  refuse(error: Error): void {
    for (const call of this.#waiting) call.fail(error);
  }

  /** Runs `call` as soon as there is a client. Rejects with `unavailable` if none comes in time. */
  readonly use = <R>(call: (client: Client<F>) => Promise<R>): Promise<R> => {
    if (this.#client !== undefined) return call(this.#client);
    return new Promise((resolve, reject) => {
      const timer = realTimers.after(waitMsMax, () => {
        const why = `the provider has had no client for ${waitMsMax / 1_000} s; the call did not run`;
        waiting.fail(new LatticeError("unavailable", why));
      });
      const waiting = {
        run(client: Client<F>): void {
          timer.cancel();
          resolve(call(client));
        },
        fail: (error: Error): void => {
          timer.cancel();
          this.#waiting.delete(waiting);
          reject(error);
        },
      };
      this.#waiting.add(waiting);
      this.onWait?.();
    });
  };
}
