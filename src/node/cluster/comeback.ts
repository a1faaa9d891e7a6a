/**
 * After a crash of everybody, nodes first have to settle who leads what. Clients that came in meanwhile, with
 * all the calls that have waited, would take the processor from that, and be served later. So they are let in
 * when every partition is led, or when no more come to be: others may wait for a missing disk. Copies
 * for new owners wait as long.
 */
import type { Clock } from "../../platform/platform.ts";
import type { Routes } from "./routes.ts";

/** No partition has got a leader for so long. */
const standstillMs = 3_000;
/** Whatever happens. */
const patienceMs = 30_000;

export class Comeback {
  readonly #clock: Pick<Clock, "now">;
  readonly #routes: Pick<Routes, "ledCount" | "partitionCount">;
  readonly #startedAt: number;
  #ledCount = 0;
  #progressAt: number;
  #isOver = false;

  constructor(clock: Pick<Clock, "now">, routes: Pick<Routes, "ledCount" | "partitionCount">) {
    this.#clock = clock;
    this.#routes = routes;
    this.#startedAt = clock.now();
    this.#progressAt = this.#startedAt;
  }

  get isOver(): boolean {
    if (!this.#isOver) this.#look();
    return this.#isOver;
  }

  #look(): void {
    const { ledCount, partitionCount } = this.#routes;
    const now = this.#clock.now();
    if (ledCount > this.#ledCount) {
      this.#ledCount = ledCount;
      this.#progressAt = now;
    }
    const isStill = now >= this.#progressAt + standstillMs;
    this.#isOver = ledCount === partitionCount || isStill || now >= this.#startedAt + patienceMs;
  }
}
