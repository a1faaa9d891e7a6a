/** Sends the calls of a client's stores in order, and tells its watches how each call goes. */
import type { Client } from "../client/client.ts";
import { userChangedError } from "../client/identity.ts";
import type { Timer } from "../platform/platform.ts";
import type { FeedTimers } from "./feed.ts";
import type { Change } from "./guess.ts";
import type { OptimisticCall, SharedWatch } from "./shared-watch.ts";

/** How long a watch may hold a call back. */
const pauseMsMax = 2_000;

export class Calls {
  /** The calls that some watch may not include yet, each with the user who made it. */
  readonly #open = new Map<OptimisticCall, string | undefined>();
  readonly #client: Pick<Client<unknown>, "status">;
  readonly #watches: ReadonlyMap<string, SharedWatch>;
  readonly #timers: FeedTimers;
  /** Each function lets one call be sent. */
  readonly #queue: (() => void)[] = [];
  #pauseTimer: Timer | undefined;

  constructor(
    client: Pick<Client<unknown>, "status">,
    watches: ReadonlyMap<string, SharedWatch>,
    timers: FeedTimers,
  ) {
    this.#client = client;
    this.#watches = watches;
    this.#timers = timers;
  }

  /** The calls of the current user that some watch may not include yet. */
  get open(): readonly OptimisticCall[] {
    return [...this.#open.keys()].filter((call) => this.#isOfUser(call));
  }

  #isOfUser(call: OptimisticCall): boolean {
    const principal = this.#open.get(call);
    return principal === undefined || principal === this.#client.status().principal;
  }

  async run<R>(send: () => PromiseLike<R>, changes: readonly Change[]): Promise<R> {
    const call: OptimisticCall = { changes, stage: "queued" };
    this.#open.set(call, this.#client.status().principal);
    for (const watch of this.#watches.values()) watch.add(call);
    await new Promise<void>((resolve) => {
      this.#queue.push(resolve);
      this.#sendUnlessPaused();
    });
    try {
      if (!this.#isOfUser(call)) throw userChangedError();
      call.stage = "sent";
      const result = await send();
      call.stage = "answered";
      void this.#confirm(call);
      return result;
    } catch (error) {
      this.#open.delete(call);
      for (const watch of this.#watches.values()) watch.undo(call);
      this.#sendUnlessPaused();
      throw error;
    }
  }

  async #confirm(call: OptimisticCall): Promise<void> {
    await Promise.all([...this.#watches.values()].map((watch) => watch.confirm(call)));
    this.#open.delete(call);
    this.#sendUnlessPaused();
  }

  #sendUnlessPaused(): void {
    if (this.#queue.length > 0 && [...this.#watches.values()].some((watch) => watch.needsPause))
      this.#pauseTimer ??= this.#timers.after(pauseMsMax, () => this.#send());
    else this.#send();
  }

  #send(): void {
    this.#pauseTimer?.cancel();
    this.#pauseTimer = undefined;
    for (const send of this.#queue.splice(0)) send();
  }
}
