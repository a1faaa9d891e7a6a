/**
 * Tracks which user code is executing. Up to its first `await`, that is the code that was started
 * last. After that, tracking needs `AsyncLocalStorage`, which before Node.js 24 slows down every
 * promise in the process. It is therefore used only for code that is known to be asynchronous.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { unwrapped } from "../../definition/handler.ts";
import { isThenable } from "../../model/any-realm.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { AroundHandler } from "../../runtime/hooks.ts";
import type { RegisteredOperation } from "../../runtime/registry/registry.ts";
import type { CodeSite } from "../../runtime/registry/user-code.ts";
import { Turn } from "../../runtime/turns/turn.ts";
import { isWebhook, mayBeRunning, type CodeRun } from "./code-run.ts";

export class RunningCode {
  readonly #runtime: Runtime;
  readonly #context = new AsyncLocalStorage<CodeRun>();
  readonly #asynchronous = new WeakSet<RegisteredOperation["run"]>();
  #synchronous: CodeRun | undefined = undefined;
  /**
   * Turns that run without async context tracking, because only their result revealed that their
   * handler is asynchronous.
   */
  #untracked: Turn[] = [];

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.learn();
  }

  /** The innermost run of user code that is executing now, if known. */
  get current(): CodeRun | undefined {
    if (this.#synchronous !== undefined) return this.#synchronous;
    const run = this.#context.getStore();
    // Sockets and timers keep the context in which they were made, long after its run.
    return run !== undefined && mayBeRunning(run) ? run : undefined;
  }

  /**
   * A best guess at the executing turn when `current` is unknown: the latest untracked turn that is
   * still running.
   */
  get guess(): Turn | undefined {
    return this.#untracked.findLast(({ phase }) => phase === "running");
  }

  /**
   * Records which registered operations are `async` functions. Call it whenever the function
   * definitions are replaced.
   */
  learn(): void {
    const { registry } = this.#runtime;
    for (const name of registry.names) {
      for (const operation of registry.find(name).operations.values()) {
        const kind = Object.prototype.toString.call(unwrapped(operation.run));
        if (kind === "[object AsyncFunction]") this.#asynchronous.add(operation.run);
      }
    }
  }

  readonly runTurn: AroundHandler = (turn, code, argument) => {
    const outer = this.#synchronous;
    this.#synchronous = turn;
    try {
      if (this.#asynchronous.has(turn.operation.run) || isWebhook(turn)) {
        return this.#context.run(turn, code, turn, argument);
      }
      const result = code(turn, argument);
      if (isThenable(result)) this.#noteAsynchronous(turn);
      return result;
    } finally {
      this.#synchronous = outer;
    }
  };

  readonly runSite = <T>(site: CodeSite, code: () => T): T => {
    const outer = this.#synchronous;
    // Nodes of version 0.2 can only hold back turns, so during an upgrade the turn takes the blame.
    if (outer instanceof Turn && this.#runtime.format.current < 10) return code();
    this.#synchronous = site;
    try {
      return site.lifetime === undefined ? code() : this.#context.run(site, code);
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
