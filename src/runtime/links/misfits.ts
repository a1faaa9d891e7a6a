/** Remembers the nodes that cannot link with this one because their settings differ, for `doctor`. */
import type { Clock } from "../../platform/platform.ts";

const keptMs = 60 * 60 * 1_000;
const keptMax = 32;

export interface Misfit {
  readonly address: string;
  /** The other node's id, if this node has refused it. It is absent if that node has refused this one. */
  readonly node?: string;
  /** What the refused node was told. */
  readonly message: string;
}

export class Misfits {
  readonly #clock: Clock;
  /** The latest refusal for each address, oldest first. */
  readonly #latest = new Map<string, { readonly misfit: Misfit; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get recent(): (Misfit & { readonly agoMs: number })[] {
    const now = this.#clock.now();
    return [...this.#latest.values()]
      .map(({ misfit, at }) => ({ ...misfit, agoMs: now - at }))
      .filter(({ agoMs }) => agoMs < keptMs);
  }

  note(misfit: Misfit): void {
    this.#latest.delete(misfit.address);
    this.#latest.set(misfit.address, { misfit, at: this.#clock.now() });
    if (this.#latest.size > keptMax) this.#latest.delete(this.#latest.keys().next().value!);
  }

  /** Forgets a node that has been corrected, and is now linked. */
  linked(peer: { readonly id: string; readonly address: string }): void {
    for (const [address, { misfit }] of this.#latest)
      if (address === peer.address || misfit.node === peer.id) this.#latest.delete(address);
  }
}
