/**
 * Detects a data channel that stands still while its control channel works. Probes then succeed, so
 * membership notices nothing. The link is closed and dialled again, which mends a connection that a
 * firewall has forgotten. If the path itself is at fault, the new link usually fails its
 * `PathTest`. If it passes and stalls again, the link is held down for a growing time.
 *
 * A channel is tested only when this node has sent something and nothing has come back, so an idle
 * link costs nothing. Any arriving byte ends the test, even in the middle of a frame: a slow channel
 * is never mistaken for a stalled one. Each end judges only the direction in which it receives.
 */
import { processId, type ProcessId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { NodeIdentity, RefusedMessage } from "../../wire/messages.ts";
import { refusal } from "./handshake.ts";
import type { Links } from "./links.ts";
import type { PeerLink } from "./peer-link.ts";

/**
 * A data channel has stalled after this many seconds in which the peer answered only on the control
 * channel. A second in which either node was itself blocked does not count.
 */
const stalledLooksMax = 4;
/** A stall counts as a repetition if it comes within this time after the link was allowed again. */
const repeatMs = 60_000;
/** How long a link is held down after its second stall. Each further stall doubles the time. */
const holdMs = 30_000;
const holdMsMax = 300_000;

/** The recent stalls of the links to one process. */
interface Stalls {
  readonly count: number;
  readonly heldUntil: number;
}

/** What the previous look found on a link. */
interface Sighting {
  readonly receivedBytes: number | undefined;
  readonly dataHeardAt: number;
  /** The number of looks that have found the channel stalled, or `undefined` if it is not being tested. */
  stalledLooks: number | undefined;
}

export class StalledLinkDetector {
  readonly #platform: Platform;
  readonly #links: Links;
  readonly #sightings = new WeakMap<PeerLink, Sighting>();
  readonly #stalls = new Map<ProcessId, Stalls>();

  constructor(platform: Platform, links: Links) {
    this.#platform = platform;
    this.#links = links;
  }

  /** Returns the refusal for a peer's handshake while its link is held down. */
  refusalFor({ id, boot }: NodeIdentity): RefusedMessage | undefined {
    const heldUntil = this.#stalls.get(processId(id, boot))?.heldUntil ?? -Infinity;
    if (this.#platform.clock.now() >= heldUntil) return undefined;
    return refusal("not_ready", `the data of ${id} keeps stalling, so its link is held down`);
  }

  /** Call this once a second. */
  look(): void {
    const now = this.#platform.clock.now();
    for (const [peer, { heldUntil }] of this.#stalls)
      if (now >= heldUntil + repeatMs) this.#stalls.delete(peer);
    for (const link of [...this.#links.upLinks()]) {
      const before = this.#sightings.get(link);
      const receivedBytes = link.data?.receivedBytes;
      const hasMessage = link.dataHeardAt !== before?.dataHeardAt;
      if (hasMessage || receivedBytes !== before.receivedBytes) {
        // A large frame is on its way, so the link must not count as silent elsewhere either.
        if (!hasMessage) link.dataHeardAt = now;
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
    if (sighting.stalledLooks < stalledLooksMax) link.askForEcho();
    else this.#close(link);
  }

  #close(link: PeerLink): void {
    const { clock, logger } = this.#platform;
    const { id, boot } = link.identity;
    const count = (this.#stalls.get(processId(id, boot))?.count ?? 0) + 1;
    const heldMs = count === 1 ? 0 : Math.min(holdMsMax, holdMs * 2 ** (count - 2));
    this.#stalls.set(processId(id, boot), { count, heldUntil: clock.now() + heldMs });
    const problem = `${id} answers probes, but its data has stopped arriving`;
    const step =
      count === 1
        ? "the link is closed, and dialled again"
        : `the link counts as broken for ${heldMs / 1_000} s; check the network between the two`;
    logger.warn(`${problem}: ${step}`, { peer: id });
    link.terminate();
  }
}
