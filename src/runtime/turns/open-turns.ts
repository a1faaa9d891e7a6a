/**
 * The unanswered turns that can be aborted, with their deadlines: those that are queued, running
 * asynchronously or waiting for replication. A turn that ends synchronously never gets here.
 */
import { DeadlineWheel } from "../../platform/deadline-wheel.ts";
import type { LoadShedder } from "./load-shedder.ts";
import { isUnattended } from "./turn-request.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn } from "./turn.ts";

export class OpenTurns {
  /** Each turn knows its index, so that the last one can take its place when it ends. */
  readonly #open: Turn[] = [];
  readonly #wheel: DeadlineWheel;
  readonly #shedder: LoadShedder;
  #openedCount = 0;

  constructor({ clock, timers }: TurnServices["platform"], shedder: LoadShedder) {
    this.#wheel = new DeadlineWheel(clock, timers);
    this.#shedder = shedder;
  }

  values(): Turn[] {
    return [...this.#open];
  }

  /** Registers an unfinished turn so that it can be aborted, and schedules its deadline. */
  watch(turn: Turn, now: number): void {
    this.#noteOpen(turn);
    if (turn.deadlineAt === Infinity) return;
    this.#wheel.cancel(turn);
    const endsAt = turn.phase === "waiting" ? this.#shedder.lastStartAt(turn) : turn.deadlineAt;
    this.#wheel.add(turn, endsAt - now, now);
  }

  /** Registers a turn that waits for the node rather than its key. There, an unattended one has no timeout. */
  watchWaiting(turn: Turn, now: number): void {
    if (isUnattended(turn.request)) this.#noteOpen(turn);
    else this.watch(turn, now);
  }

  cancelDeadline(turn: Turn): void {
    this.#wheel.cancel(turn);
  }

  cancelAllDeadlines(): void {
    this.#wheel.clear();
  }

  delete(turn: Turn): void {
    const last = this.#open.pop()!;
    if (last !== turn) this.#open[(last.openIndex = turn.openIndex)] = last;
    this.#wheel.cancel(turn);
  }

  #noteOpen(turn: Turn): void {
    if (turn.openId > 0) return;
    turn.openId = ++this.#openedCount;
    turn.openIndex = this.#open.push(turn) - 1;
  }
}
