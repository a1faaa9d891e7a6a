/** Remembers the nodes that cannot link with this one because their settings, protocols or clusters differ, for `doctor`. */
import type { Clock } from "../../platform/platform.ts";
import type { RefusedMessage } from "../../wire/messages.ts";

const keptMs = 60 * 60 * 1_000;
const keptMax = 32;

export interface Mismatch {
  readonly address: string;
  /** The other node's id, if this node has refused it. It is absent if that node has refused this one. */
  readonly node?: string;
  /** What the refused node was told. */
  readonly message: string;
}

export function isMismatch({ code }: RefusedMessage): boolean {
  return code === "settings_mismatch" || code === "protocol_mismatch" || code === "other_cluster";
}

export class MismatchedPeers {
  readonly #clock: Clock;
  /** The latest refusal for each address, oldest first. */
  readonly #latest = new Map<string, { readonly mismatch: Mismatch; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get recent(): (Mismatch & { readonly agoMs: number })[] {
    const now = this.#clock.now();
    return [...this.#latest.values()]
      .map(({ mismatch, at }) => ({ ...mismatch, agoMs: now - at }))
      .filter(({ agoMs }) => agoMs < keptMs);
  }

  note(mismatch: Mismatch): void {
    this.#latest.delete(mismatch.address);
    this.#latest.set(mismatch.address, { mismatch, at: this.#clock.now() });
    if (this.#latest.size > keptMax) this.#latest.delete(this.#latest.keys().next().value!);
  }

  /** Forgets a node that has been corrected, and is now linked. */
  linked(peer: { readonly id: string; readonly address: string }): void {
    for (const [address, { mismatch }] of this.#latest)
      if (address === peer.address || mismatch.node === peer.id) this.#latest.delete(address);
  }
}
