/** Draws one of the events that it is offered, by their weights, without keeping the others. */
import type { Chance } from "./chance.ts";
import type { Event } from "./machine.ts";

export class Draw {
  readonly #chance: Chance;
  #total = 0;
  drawn: Event | undefined = undefined;

  constructor(chance: Chance) {
    this.#chance = chance;
  }

  offer(weight: number, ...event: Event): void {
    if (weight <= 0) return;
    this.#total += weight;
    if (this.#chance() * this.#total < weight) this.drawn = event;
  }

  pick(count: number): number {
    return Math.floor(this.#chance() * count);
  }
}
