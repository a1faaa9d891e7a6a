/**
 * The entry point for all work of a node that belongs to no call: callbacks of its timers and its
 * connections. An exception there is a bug in this library, and would end the process with
 * everything it serves. Here it is caught and reported, and the node goes on.
 *
 * Code that works through many items in one go runs each of them here too (`run`), so that one
 * failure does not affect the others.
 */
import { isError } from "../../model/any-realm.ts";
import type { Clock, Logger, Timers } from "../../platform/platform.ts";
import type { Connection, ConnectionHandlers, Transport } from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";

/** Failures in the same place are reported again after this, with their number. */
const repeatMs = 60_000;
/** Places that are told apart; beyond it the one reported longest ago is forgotten. */
const placesMax = 64;

export interface Defect {
  readonly message: string;
  /** How often this place has failed since the last report. */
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
  #count = 0;
  /** Called with each report. */
  onTold: ((defect: Defect) => void) | undefined;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** All since the start, reported or not. */
  get count(): number {
    return this.#count;
  }

  /** Returns whether `work` ended well. */
  run(work: () => void): boolean {
    try {
      work();
      return true;
    } catch (error) {
      this.note(error);
      return false;
    }
  }

  /** Reports an exception. */
  note(error: unknown): void {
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

  /** Timers whose callbacks are guarded. */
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
    };
  }

  /**
   * A transport whose handlers are guarded. A connection is closed if handling one of its frames
   * failed.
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
    // Its connection is being closed anyway.
  },
  close() {
    // Nobody knows of it.
  },
};

/** Where it was thrown. Messages may differ each time. */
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
