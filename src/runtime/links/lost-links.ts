import type { NodeIdentity } from "../../wire/messages.ts";
import type { NodeId } from "../../model/ids.ts";
import type { WantedPeer } from "./wanted-peer.ts";

/** Processes whose link broke, by address, until the next dial tells what became of them. */
export class LostLinks {
  readonly #byAddress = new Map<string, WantedPeer>();

  add(address: string, peer: WantedPeer): void {
    this.#byAddress.set(address, peer);
  }

  at(address: string): WantedPeer | undefined {
    return this.#byAddress.get(address);
  }

  delete(address: string): void {
    this.#byAddress.delete(address);
  }

  /**
   * Removes and returns the disconnected peers that are not in `wanted`, and so will not be
   * redialled.
   */
  takeUnwanted(wanted: ReadonlyMap<NodeId, unknown>): readonly WantedPeer[] {
    return this.#take(({ id }) => !wanted.has(id));
  }

  /**
   * Removes and returns the disconnected peers that are earlier runs of the given node, from before
   * it restarted.
   */
  takeEarlierLives({ id, boot }: NodeIdentity): readonly WantedPeer[] {
    return this.#take((lost) => lost.id === id && lost.boot < boot);
  }

  #take(isMeant: (lost: WantedPeer) => boolean): readonly WantedPeer[] {
    const taken: WantedPeer[] = [];
    for (const [address, lost] of this.#byAddress) {
      if (!isMeant(lost)) continue;
      this.#byAddress.delete(address);
      taken.push(lost);
    }
    return taken;
  }
}
