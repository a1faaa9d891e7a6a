/**
 * A network of named hosts on virtual time. `MemoryNetwork` simulates faults between two hosts;
 * this file adds network-wide ones: complete splits, splits that some hosts bridge, one-way cuts,
 * and slow or jittery links. Every arriving frame can be recorded, for transcripts.
 */
import type { Random } from "../model/random.ts";
import type { Timers } from "../platform/platform.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { seededRandom } from "../platform/seeded-random.ts";
import { MemoryNetwork } from "../transport/memory-network.ts";
import { fastLink, type LinkModel } from "../transport/memory-pipe.ts";
import type { ConnectionHandlers, Transport } from "../transport/transport.ts";

/** Observes every arriving frame, in order, before the receiver handles it. */
export type FrameTap = (from: string, to: string, frame: Uint8Array, connection: number) => void;

/** The maximum delay of a frame on a jittery link. */
const linkDelayMsMax = 2_000;

export class SimulatedNetwork {
  /**
   * The underlying network, for faults between pairs of hosts: `cut`, `heal`, `reset`, `setLink` …
   */
  readonly paths: MemoryNetwork;
  #tap: FrameTap | undefined;
  #connectionCount = 0;
  #usualLink: LinkModel;

  constructor(
    time: VirtualTime,
    options: {
      readonly verifyFrames?: boolean | undefined;
      readonly link?: LinkModel | undefined;
    } = {},
  ) {
    this.#usualLink = options.link ?? fastLink;
    this.paths = new MemoryNetwork({
      clock: time.clock,
      timers: time.timers,
      random: seededRandom(time.seed, "network"),
      link: this.#usualLink,
      verifyFrames: options.verifyFrames ?? true,
    });
  }

  /** Passes every arriving frame to `tap`, replacing any earlier tap. */
  listen(tap: FrameTap): void {
    this.#tap = tap;
  }

  /**
   * Returns the transport of one process on the host `name`. Pass the process's `input` timers,
   * which deliver its frames.
   */
  transportFor(name: string, timers: Timers): Transport {
    const inner = this.paths.transportFor(name, timers);
    return {
      dial: (address, handlers, options) => {
        return inner.dial(address, this.#tapped(hostOf(address), name, handlers), options);
      },
      listen: (options, accept) => {
        return inner.listen(options, (connection) => {
          return this.#tapped(hostOf(connection.remoteAddress), name, accept(connection));
        });
      },
    };
  }

  /** Cuts the paths between hosts of different groups; hosts in no group keep all their paths. */
  split(...groups: readonly (readonly string[])[]): void {
    for (const [index, group] of groups.entries()) {
      for (const other of groups.slice(index + 1)) {
        for (const a of group) for (const b of other) this.paths.cut(a, b);
      }
    }
  }

  /**
   * Breaks every connection between two hosts; both ends notice. Part of the data in flight is
   * lost.
   */
  reset(a: string, b: string): number {
    return this.paths.reset(a, b);
  }

  /** Restores all network paths and resets them to their normal delay and bandwidth. */
  heal(): void {
    this.paths.healAll();
    this.paths.setAllLinks(this.#usualLink);
  }

  #tapped(from: string, to: string, handlers: ConnectionHandlers): ConnectionHandlers {
    const connection = ++this.#connectionCount;
    return {
      open: () => handlers.open?.(),
      frame: (frame) => {
        this.#tap?.(from, to, frame, connection);
        handlers.frame(frame);
      },
      close: (code, reason) => {
        handlers.close(code, reason);
      },
      drain: () => handlers.drain?.(),
    };
  }
}

/**
 * Creates a link model with log-normally distributed delays, as in real networks. `sigma` is the
 * standard deviation of the delay's logarithm.
 */
export function jitteryLink(medianMs: number, sigma: number, bytesPerMs = 1_000_000): LinkModel {
  return {
    delayMs: (random) => Math.min(linkDelayMsMax, medianMs * Math.exp(sigma * normal(random))),
    bytesPerMs,
  };
}

/** Draws from the standard normal distribution, by the method of Box and Muller (1958). */
function normal(random: Random): number {
  const radius = Math.sqrt(-2 * Math.log(1 - random()));
  return radius * Math.cos(2 * Math.PI * random());
}

/** Extracts the host name from `ws://name:port` or `name:port`. */
function hostOf(address: string): string {
  const start = address.startsWith("ws://") ? 5 : 0;
  return address.slice(start, address.lastIndexOf(":"));
}
