/**
 * Knows whose code is running. Until its first `await`, that is the turn that was started last. After
 * that, only `AsyncLocalStorage` knows, which before Node.js 24 slows down every promise of the process.
 * So it is used only for operations that are known to be asynchronous.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { unwrapped } from "../../definition/handler.ts";
import { isThenable } from "../../model/any-realm.ts";
import type { AroundHandler } from "../../runtime/hooks.ts";
import type { RegisteredOperation, Registry } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

export class RunningTurn {
  readonly #registry: Registry;
  readonly #context = new AsyncLocalStorage<Turn>();
  readonly #asynchronous = new WeakSet<RegisteredOperation["run"]>();
  #synchronous: Turn | undefined = undefined;
  /** Turns that showed only by their result that their operation is asynchronous. */
  #untracked: Turn[] = [];

  constructor(registry: Registry) {
    this.#registry = registry;
    this.learn();
  }

  /** `undefined` if the code that runs belongs to no turn. */
  get current(): Turn | undefined {
    if (this.#synchronous !== undefined) return this.#synchronous;
    const turn = this.#context.getStore();
    // Sockets and timers keep the context in which they were made, long after its turn.
    if (turn !== undefined && (turn.phase === "running" || turn.wasAborted)) return turn;
    return this.#untracked.findLast(({ phase }) => phase === "running");
  }

  /** Finds the `async` operations. Call it when the definitions are replaced. */
  learn(): void {
    for (const name of this.#registry.names) {
      for (const operation of this.#registry.find(name).operations.values()) {
        const kind = Object.prototype.toString.call(unwrapped(operation.run));
        if (kind === "[object AsyncFunction]") this.#asynchronous.add(operation.run);
      }
    }
  }

  /** Runs the user's code of a turn. */
  readonly run: AroundHandler = (turn, code, argument) => {
    const outer = this.#synchronous;
    this.#synchronous = turn;
    try {
      if (this.#asynchronous.has(turn.operation.run)) {
        return this.#context.run(turn, code, turn, argument);
      }
      const result = code(turn, argument);
      if (isThenable(result)) this.#noteAsynchronous(turn);
      return result;
    } finally {
      this.#synchronous = outer;
    }
  };

  stop(): void {
    this.#context.disable();
  }

  #noteAsynchronous(turn: Turn): void {
    this.#asynchronous.add(turn.operation.run);
    this.#untracked = [...this.#untracked.filter(({ phase }) => phase === "running"), turn];
  }
}
