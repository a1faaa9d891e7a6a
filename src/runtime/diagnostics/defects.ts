/**
 * The entry point for all work of a node that belongs to no call: callbacks of its timers and its
 * connections. An exception there is a bug in this library, and would end the process with
 * everything it serves. Here it is caught and reported, and the node keeps running.
 *
 * Code that processes many items at once wraps each of them in `run`, so that one failure does not
 * affect the others.
 */
import { isError } from "../../model/any-realm.ts";
import type { Clock, Logger, Timers } from "../../platform/platform.ts";
import type { Connection, ConnectionHandlers, Transport } from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";

/** The minimum interval between two reports of exceptions from the same place in the code. */
const repeatMs = 60_000;
/**
 * The maximum number of failing code locations to track. Beyond it, the least recently reported is
 * forgotten.
 */
const placesMax = 64;

export interface Defect {
  readonly message: string;
  /** How often this place in the code has thrown since it was last reported. */
  readonly count: number;
}

interface Place {
  readonly toldAt: number;
  untold: number;
}

export class Defects {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #places = new Map<string, Place>();
  readonly #excused = new Set<unknown>();
  #count = 0;
  /** Called whenever a defect (an unexpected internal exception) is logged. */
  onTold: ((defect: Defect) => void) | undefined;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * The number of exceptions caught since the node started, including those that were not logged.
   */
  get count(): number {
    return this.#count;
  }

  /** Declares that a fatal error, which is about to be thrown, is not a bug in this library. */
  excuse(error: unknown): void {
    this.#excused.add(error);
  }

  /** Runs `work`, and reports any exception as a defect. Returns false if it threw. */
  run(work: () => void): boolean {
    try {
      work();
      return true;
    } catch (error) {
      this.note(error);
      return false;
    }
  }

  /**
   * Counts an unexpected exception and reports it as a defect, at most once a minute per code
   * location.
   */
  note(error: unknown): void {
    if (this.#excused.has(error)) return;
    this.#count += 1;
    const name = placeOf(error);
    const now = this.#clock.now();
    const place = this.#places.get(name);
    if (place !== undefined && now - place.toldAt < repeatMs) {
      place.untold += 1;
      return;
    }
    this.#places.delete(name);
    for (const oldest of this.#places.keys()) {
      if (this.#places.size < placesMax) break;
      this.#places.delete(oldest);
    }
    this.#places.set(name, { toldAt: now, untold: 0 });
    const count = 1 + (place?.untold ?? 0);
    this.#logger.error("a defect: internal work failed", { count, error });
    this.onTold?.({ message: messageOf(error), count });
  }

  /** Wraps timers so that exceptions in their callbacks are reported as defects. */
  timers(timers: Timers): Timers {
    const entered = (run: () => void) => (): void => {
      this.run(run);
    };
    return {
      after: (delayMs, run) => timers.after(delayMs, entered(run)),
      defer: (run) => {
        timers.defer(entered(run));
      },
      afterPoll: (run) => {
        timers.afterPoll(entered(run));
      },
      standStill: (promise) => timers.standStill?.(promise) ?? promise,
    };
  }

  /**
   * Wraps a transport so that exceptions in its handlers are reported as defects. If handling a
   * frame throws, its connection is closed.
   */
  transport(transport: Transport): Transport {
    return {
      ...(transport.resolve === undefined
        ? {}
        : { resolve: (address) => transport.resolve!(address) }),
      dial: (address, handlers, options) => {
        const connection = transport.dial(
          address,
          this.#handlers(handlers, () => connection),
          options,
        );
        return connection;
      },
      listen: (options, accept) =>
        transport.listen(options, (connection) => {
          let handlers: ConnectionHandlers | undefined;
          this.run(() => {
            handlers = accept(connection);
          });
          if (handlers !== undefined) return this.#handlers(handlers, () => connection);
          connection.terminate();
          return deaf;
        }),
    };
  }

  #handlers(handlers: ConnectionHandlers, connection: () => Connection): ConnectionHandlers {
    return {
      open: () => {
        this.run(() => handlers.open?.());
      },
      frame: (frame) => {
        try {
          handlers.frame(frame);
        } catch (error) {
          this.note(error);
          this.run(() => {
            connection().close(closeCodes.malformed, "this could not be handled");
          });
        }
      },
      close: (code, reason) => {
        this.run(() => {
          handlers.close(code, reason);
        });
      },
      drain: () => {
        this.run(() => handlers.drain?.());
      },
      isKnown: () => handlers.isKnown?.() !== false,
    };
  }
}

const deaf: ConnectionHandlers = {
  frame() {
    // The connection is already being closed.
  },
  close() {
    // The connection was never registered, so there is nothing to clean up.
  },
};

/** Identifies an error by the top of its stack, because its message may differ each time. */
function placeOf(error: unknown): string {
  try {
    const { stack } = error as Error;
    return /(?:\n\s+at .*){1,2}/.exec(stack ?? "")?.[0] ?? String(error);
  } catch {
    return "";
  }
}

function messageOf(error: unknown): string {
  try {
    return isError(error) ? error.message : String(error);
  } catch {
    return "something that throws when it is looked at";
  }
}
