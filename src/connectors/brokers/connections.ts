/**
 * Connections to a broker, by name. One is opened when it is needed, and closed when it has failed or
 * is unused. So nothing has to be shut down when a key moves, code is replaced, or a node leaves.
 */
import { unlessAborted } from "../attempt.ts";

/**
 * How long an unused connection stays open: longer than a source's pauses, but not long enough to
 * hold up the exit of a process.
 */
const lingerMs = 3_000;

interface Held<C> {
  readonly connection: Promise<C>;
  userCount: number;
  timer?: NodeJS.Timeout;
}

export class Connections<C> {
  readonly #open: () => Promise<C>;
  readonly #close: (connection: C) => unknown;
  readonly #held = new Map<string, Held<C>>();

  constructor(open: () => Promise<C>, close: (connection: C) => unknown) {
    this.#open = open;
    this.#close = close;
  }

  async use<R>(name: string, signal: AbortSignal, run: (connection: C) => Promise<R>): Promise<R> {
    const held = this.#held.get(name) ?? { connection: this.#open(), userCount: 0 };
    this.#held.set(name, held);
    clearTimeout(held.timer);
    held.userCount += 1;
    try {
      return await unlessAborted(signal, held.connection.then(run));
    } catch (error) {
      this.#forget(name, held);
      throw error;
    } finally {
      held.userCount -= 1;
      if (held.userCount === 0) this.#release(name, held);
    }
  }

  #release(name: string, held: Held<C>): void {
    const close = (): void => {
      this.#forget(name, held);
      held.connection.then(this.#close).catch(() => undefined);
    };
    if (this.#held.get(name) === held) held.timer = setTimeout(close, lingerMs).unref();
    else close();
  }

  #forget(name: string, held: Held<C>): void {
    if (this.#held.get(name) === held) this.#held.delete(name);
  }
}
