/** The events of a node as server-sent events, one JSON object each. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { NodeEvent } from "../../runtime/diagnostics/node-event.ts";
import type { Timers } from "../../platform/platform.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import { credentialsOf, endWithLogin, type AdmittedRequest } from "../authorization.ts";
import { keepAlive, keepAliveMs, streamHeaders } from "../event-stream.ts";

export function eventLines(node: LatticeNode, { http, principal }: AdmittedRequest): HttpAnswer {
  const events = node.events();
  const visibility = new Visibility(principal, node.registry);
  const { timers } = node.parts.foundation.platform;
  const open = (): EventLines => {
    const endLogin = endWithLogin(node, credentialsOf(http), principal, () => void lines.return());
    const lines = new EventLines(events, visibility, timers, endLogin);
    return lines;
  };
  return { status: 200, headers: streamHeaders, body: { [Symbol.asyncIterator]: open } };
}

/**
 * Formats node events as server-sent events. It is not a generator, because a generator's `return`
 * would wait for the next event.
 */
class EventLines implements AsyncIterator<string> {
  readonly #events: AsyncIterableIterator<NodeEvent>;
  readonly #visibility: Visibility;
  readonly #timers: Timers;
  readonly #onEnd: () => void;
  #next: Promise<IteratorResult<NodeEvent>> | undefined;
  #hasBegun = false;

  constructor(
    events: AsyncIterableIterator<NodeEvent>,
    visibility: Visibility,
    timers: Timers,
    onEnd: () => void,
  ) {
    this.#events = events;
    this.#visibility = visibility;
    this.#timers = timers;
    this.#onEnd = onEnd;
  }

  async next(): Promise<IteratorResult<string>> {
    // Tells the reader at once that it will miss nothing from now on.
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      return { value: keepAlive, done: false };
    }
    this.#next ??= this.#events.next();
    const event = await this.#orSilence(this.#next);
    if (event === undefined) return { value: keepAlive, done: false };
    this.#next = undefined;
    if (event.done === true) return this.return();
    return {
      value: `data: ${JSON.stringify(this.#visibility.event(event.value))}\n\n`,
      done: false,
    };
  }

  async return(): Promise<IteratorResult<string>> {
    this.#onEnd();
    await this.#events.return?.();
    return { value: undefined, done: true };
  }

  #orSilence<T>(next: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(keepAliveMs, () => {
        resolve(undefined);
      });
      next.then(resolve, reject).finally(() => {
        timer.cancel();
      });
    });
  }
}
