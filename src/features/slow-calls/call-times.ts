/** The recent times of all handlers and queries on this node. */
import type { Clock } from "../../platform/platform.ts";
import type { TimedCall } from "../../runtime/hooks.ts";
import { HandlerTimes } from "./handler-times.ts";
import { merged, type Rankings } from "./ranking.ts";
import type { HandlerPace } from "./strain.ts";

export class CallTimes {
  readonly #clock: Clock;
  /** By function and handler. Only defined handlers appear, so callers cannot make the maps grow. */
  readonly #functions = new Map<string, Map<string, HandlerTimes>>();
  /** The latest lookup. Calls of one handler tend to come in a row. */
  #lastOperation: TimedCall["operation"] | undefined = undefined;
  #lastTimes: HandlerTimes | undefined = undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(operation: TimedCall["operation"]): HandlerTimes {
    if (operation !== this.#lastOperation) {
      this.#lastOperation = operation;
      this.#lastTimes =
        this.#functions.get(operation.function.name)?.get(operation.name) ?? this.#add(operation);
    }
    return this.#lastTimes!;
  }

  /** Returns the slowest calls of one function, or of all if `functionName` is "". */
  slowest(functionName: string): Rankings {
    const wanted = [...this.#functions]
      .filter(([name]) => functionName === "" || name === functionName)
      .flatMap(([, handlers]) => [...handlers.values()]);
    return merged(wanted.flatMap(({ slowest }) => slowest));
  }

  paces(): Record<string, HandlerPace> {
    const paces: Record<string, HandlerPace> = {};
    for (const [functionName, handlers] of this.#functions) {
      for (const [handler, { pace }] of handlers) {
        if (pace !== undefined) paces[`${functionName}.${handler}`] = pace;
      }
    }
    return paces;
  }

  #add({ function: { name: functionName }, name }: TimedCall["operation"]): HandlerTimes {
    const times = new HandlerTimes(this.#clock);
    const handlers = this.#functions.get(functionName) ?? new Map<string, HandlerTimes>();
    this.#functions.set(functionName, handlers.set(name, times));
    return times;
  }
}
