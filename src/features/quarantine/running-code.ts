/**
 * Tracks which user code is executing. Up to its first `await`, that is the code that was started
 * last. After that, tracking needs `AsyncLocalStorage`. It is used only for code that is known to be
 * asynchronous. While none runs, tracking is switched off, and the leak detector rests.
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

/** Tracking is switched off once no asynchronous code has begun for this long. */
const restMs = 1_000;

export class RunningCode {
  readonly #runtime: Runtime;
  readonly #onTracking: () => void;
  readonly #context = new AsyncLocalStorage<CodeRun>();
  readonly #asynchronous = new WeakSet<RegisteredOperation["run"]>();
  #synchronous: CodeRun | undefined = undefined;
  /**
   * Turns that run without async context tracking, because only their result revealed that their
   * handler is asynchronous.
   */
  #untracked: Turn[] = [];
  /** `used` means on, and needed since the last look. It is `kept` on for code whose end is not seen. */
  #tracking: "off" | "on" | "used" | "kept" = "off";

  /** @param onTracking is called when `isTracking` turns true */
  constructor(runtime: Runtime, onTracking: () => void) {
    this.#onTracking = onTracking;
    this.#runtime = runtime;
    this.learn();
  }

  /** Whether any asynchronous user code may be running that `current` can name. */
  get isTracking(): boolean {
    return this.#tracking !== "off";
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
      if (this.#tracks(turn)) {
        if (this.#tracking === "off") this.#runtime.scheduler.after(restMs, this.#rest);
        if (this.#tracking !== "kept") this.#track("used");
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
    this.#synchronous = site;
    try {
      if (site.lifetime === undefined) return code();
      this.#track("kept");
      return this.#context.run(site, code);
    } finally {
      this.#synchronous = outer;
    }
  };

  /** Call this for every turn that is answered. */
  settled(turn: Turn): void {
    if (turn.wasAborted && this.#tracks(turn)) this.#track("kept");
  }

  stop(): void {
    this.#context.disable();
  }

  #track(tracking: "used" | "kept"): void {
    if (!this.isTracking) this.#onTracking();
    this.#tracking = tracking;
  }

  #tracks(turn: Turn): boolean {
    return this.#asynchronous.has(turn.operation.run) || isWebhook(turn);
  }

  readonly #rest = (): void => {
    if (this.#tracking === "kept") return;
    const { turns, scheduler } = this.#runtime;
    const isNeeded =
      this.#tracking === "used" ||
      turns.open.some((turn) => turn instanceof Turn && this.#tracks(turn));
    this.#tracking = isNeeded ? "on" : "off";
    if (isNeeded) scheduler.after(restMs, this.#rest);
    else this.#context.disable();
  };

  #noteAsynchronous(turn: Turn): void {
    this.#asynchronous.add(turn.operation.run);
    this.#untracked = [...this.#untracked.filter(({ phase }) => phase === "running"), turn];
  }
}
