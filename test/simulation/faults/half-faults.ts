/**
 * Makes links and disks half work: they lose large frames, fall silent, hang or crawl. Nothing
 * reports an error, and small probes mostly pass, so only the work that gets through shows them.
 */
import { randomBelow } from "../../../src/model/random.ts";
import type { VirtualDisk } from "../../../src/platform/virtual/virtual-disk.ts";
import { pongTimeoutMsDefault, silentMsDefault } from "../../../src/transport/limits.ts";
import type { LinkModel } from "../../../src/transport/memory-pipe.ts";
import type { HalfFaultKind } from "../scenario.ts";
import type { FaultLedger } from "./fault-ledger.ts";

/** A fault that has begun, and what the cluster owes its users if there is no other. */
export interface HalfFault {
  readonly what: string;
  /**
   * Every key must be served from this long after the fault began. It is `Infinity` if the fault
   * leaves no healthy majority, or gives no reason to take keys from the slow node.
   */
  readonly servedAfterMs: number;
  /** Whether bytes keep arriving, so that no partition may change its primary. */
  readonly isSlowLink: boolean;
  isOver: boolean;
}

type Demands = Pick<HalfFault, "servedAfterMs"> & Partial<Pick<HalfFault, "isSlowLink">>;
type Path = readonly [from: string, to: string];

/** The time that the majority gets to notice a node that half works, and to take its keys. */
const takeoverMs = 30_000;
/** The time to replace a silent connection between nodes. The transport's pings take longer. */
const relinkMs = 10_000;
/** By then the transport has dropped a silent connection. */
const silenceMs = silentMsDefault + pongTimeoutMsDefault + 1_000;

export class HalfFaults {
  readonly #ledger: FaultLedger;
  readonly #clients: readonly string[];
  readonly #lastsLong: boolean;

  /** @param lastsLong whether each fault lasts long enough to see how the cluster copes with it */
  constructor(ledger: FaultLedger, clients: readonly string[], lastsLong: boolean) {
    this.#ledger = ledger;
    this.#clients = clients;
    this.#lastsLong = lastsLong;
  }

  /** Returns `undefined` if the fault is not possible now. */
  begin(kind: HalfFaultKind): HalfFault | undefined {
    const node = this.#ledger.pick(this.#nodes());
    switch (kind) {
      case "large-frames":
        return this.#dropLargeFrames(node);
      case "silent-client":
        return this.#silenceClients(node);
      case "silent-link":
        return this.#silenceLink(node);
      case "slow-link":
        return this.#slowLinks(node);
      case "hanging-disk":
        return this.#hangDisk(node);
      case "slow-disk":
        return this.#slowDisks(node);
    }
  }

  /** Hits what a node sends, what it receives, or both: mostly on all its links, else on one. */
  #dropLargeFrames(node: string): HalfFault | undefined {
    const { random, cluster } = this.#ledger;
    const nodes = this.#nodes().filter((other) => other !== node);
    if (nodes.length === 0) return undefined;
    const draw = random();
    const peers =
      draw < 0.25 ? [this.#ledger.pick(nodes)] : [...nodes, ...(draw < 0.6 ? this.#clients : [])];
    const way = this.#ledger.pick([">", "<", "<>"]);
    const paths = pathsOf(node, way, peers);
    for (const [from, to] of paths) cluster.network.paths.dropLargeFrames(from, to);
    const what = `large frames are lost ${node} ${way} ${peers.join(" ")}`;
    return this.#ofNetwork(what, this.#drawDuration(), { servedAfterMs: takeoverMs }, () => {
      for (const [from, to] of paths) cluster.network.paths.healOneWay(from, to);
    });
  }

  /** A client has other connections, so none of its calls may fail. */
  #silenceClients(node: string): HalfFault | undefined {
    const { paths } = this.#ledger.cluster.network;
    const hit = this.#clients.filter((client) => paths.silence(client, node) > 0);
    if (hit.length === 0) return undefined;
    const what = `silence between ${node} and ${hit.join(" ")}`;
    return this.#ofNetwork(what, silenceMs, { servedAfterMs: 0 }, () => {});
  }

  /** Hits one of the two channels between two nodes, or both. */
  #silenceLink(node: string): HalfFault | undefined {
    const peer = this.#ledger.shuffled(this.#nodes()).find((other) => other !== node);
    const index = [0, 1, undefined][randomBelow(this.#ledger.random, 3)];
    const { paths } = this.#ledger.cluster.network;
    if (peer === undefined || paths.silence(node, peer, index) === 0) return undefined;
    const what = `silence between ${node} and ${peer}, on connection ${index ?? "0 and 1"}`;
    return this.#ofNetwork(what, silenceMs, { servedAfterMs: relinkMs }, () => {});
  }

  /** Gives a node's links little bandwidth (0.25 to 8 Mbit/s), or a long and steady delay. */
  #slowLinks(node: string): HalfFault {
    const { random, cluster } = this.#ledger;
    const isNarrow = random() < 0.65;
    const bytesPerMs = Math.round(isNarrow ? 32 * 32 ** random() : 10_000);
    const delayMs = Math.round(isNarrow ? 5 : 100 + 350 * random());
    const model: LinkModel = { bytesPerMs, delayMs: (draw) => delayMs * (1 + 0.1 * draw()) };
    const peers = this.#nodes().filter((other) => other !== node);
    const paths = pathsOf(node, "<>", peers);
    for (const [from, to] of paths) cluster.network.paths.setLink(from, to, model);
    const what = `slow links of ${node} (${bytesPerMs} bytes per ms, ${delayMs} ms)`;
    const demands = { servedAfterMs: Infinity, isSlowLink: true };
    return this.#ofNetwork(what, this.#drawDuration(), demands, () => {
      for (const [from, to] of paths) cluster.network.paths.setLink(from, to, undefined);
    });
  }

  #hangDisk(node: string): HalfFault | undefined {
    const disk = this.#ledger.cluster.disks.get(node);
    if (disk === undefined || disk.isHanging) return undefined;
    disk.hang();
    return this.#ofDisks(`the disk of ${node} hangs`, takeoverMs, () => disk.resume());
  }

  /** Each write and each sync takes seconds, on one node or on all. */
  #slowDisks(node: string): HalfFault {
    const { random, cluster } = this.#ledger;
    const ids = random() < 0.5 ? [node] : this.#nodes();
    const disks = ids.flatMap((id): VirtualDisk | [] => cluster.disks.get(id) ?? []);
    const delayMs = Math.round(1_000 + 2_000 * random());
    for (const disk of disks) disk.changeDelayMs += delayMs;
    const what = `slow disk of ${ids.join(" ")} (${delayMs} ms)`;
    return this.#ofDisks(what, ids.length === 1 ? takeoverMs : Infinity, () => {
      for (const disk of disks) disk.changeDelayMs -= delayMs;
    });
  }

  #ofNetwork(what: string, durationMs: number, demands: Demands, end: () => void): HalfFault {
    const fault = { what, isSlowLink: false, isOver: false, ...demands };
    this.#ledger.network(what, durationMs, () => {
      fault.isOver = true;
      end();
    });
    return fault;
  }

  /** A disk is no excuse for declaring its node dead, so the node does not count as in trouble. */
  #ofDisks(what: string, servedAfterMs: number, end: () => void): HalfFault {
    const fault = { what, servedAfterMs, isSlowLink: false, isOver: false };
    this.#ledger.temporary(what, this.#drawDuration(), () => {
      fault.isOver = true;
      end();
    });
    return fault;
  }

  #drawDuration(): number {
    return this.#lastsLong
      ? 50_000 + 15_000 * this.#ledger.random()
      : this.#ledger.lasting(1_000, 40_000);
  }

  #nodes(): string[] {
    return this.#ledger.living().map(({ id }) => id);
  }
}

/** @param way ">" for the paths from the node, "<" for those to it, or both signs */
function pathsOf(node: string, way: string, peers: readonly string[]): Path[] {
  return [
    ...(way.includes(">") ? peers.map((peer): Path => [node, peer]) : []),
    ...(way.includes("<") ? peers.map((peer): Path => [peer, node]) : []),
  ];
}
