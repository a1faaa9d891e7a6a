/**
 * Detects a data channel that stands still while its control channel works. Probes then succeed, so
 * membership notices nothing. The link is closed and dialled again, which mends a connection that a
 * firewall has forgotten. If the path itself is at fault, the new link fails its `PathTest`.
 *
 * A channel is tested only when this node has sent something and nothing has come back, so an idle
 * link costs nothing. Any arriving byte ends the test, even in the middle of a frame: a slow channel
 * is never mistaken for a stalled one. Each end judges only the direction in which it receives.
 */
import type { Platform } from "../../platform/platform.ts";
import type { Links } from "./links.ts";
import type { PeerLink } from "./peer-link.ts";

/**
 * A data channel has stalled after this many seconds in which the peer answered only on the control
 * channel. A second in which either node was itself blocked does not count.
 */
const stalledLooksMax = 4;

/** What the previous look found on a link. */
interface Sighting {
  readonly receivedBytes: number | undefined;
  readonly dataHeardAt: number;
  /** The number of looks that have found the channel stalled, or `undefined` if it is not being tested. */
  stalledLooks: number | undefined;
}

export class StallWatch {
  readonly #platform: Platform;
  readonly #links: Links;
  readonly #sightings = new WeakMap<PeerLink, Sighting>();

  constructor(platform: Platform, links: Links) {
    this.#platform = platform;
    this.#links = links;
  }

  /** Call this once a second. */
  look(): void {
    for (const link of [...this.#links.upLinks()]) {
      const before = this.#sightings.get(link);
      const receivedBytes = link.data?.receivedBytes;
      const hasMessage = link.dataHeardAt !== before?.dataHeardAt;
      if (hasMessage || receivedBytes !== before.receivedBytes) {
        // A large frame is on its way, so the link must not count as silent elsewhere either.
        if (!hasMessage) link.dataHeardAt = this.#platform.clock.now();
        const { dataHeardAt } = link;
        this.#sightings.set(link, { receivedBytes, dataHeardAt, stalledLooks: undefined });
      } else this.#lookAtQuiet(link, before);
      link.hasSentData = link.hasHeardControl = false;
    }
  }

  #lookAtQuiet(link: PeerLink, sighting: Sighting): void {
    if (sighting.stalledLooks === undefined) {
      if (!link.hasSentData) return;
      sighting.stalledLooks = 0;
    } else if (link.hasHeardControl) sighting.stalledLooks += 1;
    if (sighting.stalledLooks < stalledLooksMax) {
      link.askForEcho();
      return;
    }
    const peer = link.identity.id;
    const problem = `${peer} answers probes, but its data has stopped arriving`;
    this.#platform.logger.warn(`${problem}: the link is closed, and dialled again`, { peer });
    link.terminate();
  }
}
