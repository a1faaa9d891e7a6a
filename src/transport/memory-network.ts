/**
 * A network in memory: the twin of WebSockets for tests, for one-process clusters and, over virtual
 * time, for the simulator. Hosts have names; `ws://name:port` is an address in it. Its faults are
 * those of real networks and processes, by host names:
 *
 *   cut / heal       nothing arrives in one or both directions, without an error (a black hole)
 *   dropLargeFrames  a connection stands still from its first large frame on (a wrong MTU)
 *   silence          open connections carry nothing, while new ones work (a NAT forgot them)
 *   reset            connections between two hosts break; both ends notice
 *   crash            a process dies: peers see "lost", later dials are refused
 *   powerOff         a machine dies: peers see nothing until they ask, later dials time out
 *   setLink          delay distribution and bandwidth of one direction
 *
 * After `crash` or `powerOff`, `transportFor` with the same name is the restart.
 */
import { LatticeError } from "../model/error.ts";
import type { Random } from "../model/random.ts";
import type { Clock, Timers } from "../platform/platform.ts";
import { checkHost, checkPort, portInUse } from "./binding.ts";
import { abnormalCode } from "./close-code.ts";
import { connectionCountMax, dialTimeoutMsDefault, maxFrameBytesDefault } from "./limits.ts";
import { MemoryConnection, type FrameBytesMax } from "./memory-connection.ts";
import { fastLink, MemoryPath, MemoryPipe, type LinkModel } from "./memory-pipe.ts";
import type {
  Accept,
  Connection,
  ConnectionHandlers,
  DialOptions,
  Listener,
  ListenOptions,
  Transport,
} from "./transport.ts";

const firstFreePort = 49_152;

export interface MemoryNetworkOptions {
  /** The network's own clock, which keeps running when hosts are paused or stopped. */
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** The initial delay and bandwidth between any two hosts. @default `fastLink` */
  readonly link?: LinkModel;
  /** Whether to throw if a frame is modified after it was sent. @default true */
  readonly verifyFrames?: boolean;
}

interface Port {
  readonly accept: Accept;
  readonly limits: FrameBytesMax;
}

interface Host {
  readonly name: string;
  /**
   * The timers that run this simulated host's handlers. Once the host is dead, the network's own
   * timers replace them.
   */
  timers: Timers;
  readonly ports: Map<number, Port>;
  readonly connections: Set<MemoryConnection>;
  state: "up" | "crashed" | "off";
}

/** One end of an in-memory connection, with its host, its peer and its outgoing pipe. */
interface End {
  readonly host: Host;
  readonly peerHost: Host;
  readonly out: MemoryPipe;
  readonly peer: MemoryConnection;
}

export class MemoryNetwork {
  readonly #options: MemoryNetworkOptions;
  readonly #hosts = new Map<string, Host>();
  readonly #paths = new Map<string, MemoryPath>();
  readonly #ends = new Map<MemoryConnection, End>();
  #defaultLink: LinkModel;
  #dialCount = 0;

  /** @internal */
  constructor(options: MemoryNetworkOptions) {
    this.#options = options;
    this.#defaultLink = options.link ?? fastLink;
  }

  /**
   * Starts a simulated host and returns its transport.
   * @param timers run the host's handlers. In virtual time, pass the node's `input` timers, so that
   *   a paused node receives data only after it has resumed and run its overdue timers.
   * @throws `already_exists` while a host with that name is up
   */
  transportFor(name: string, timers: Timers): Transport {
    if (this.#hosts.get(name)?.state === "up") {
      throw new LatticeError("already_exists", `host ${name} is up: crash it before it restarts`);
    }
    const host: Host = { name, timers, ports: new Map(), connections: new Set(), state: "up" };
    this.#hosts.set(name, host);
    return {
      dial: (address, handlers, options) => this.#dial(host, address, handlers, options ?? {}),
      listen: (options, accept) => this.#listen(host, options, accept),
    };
  }

  /**
   * Blocks all traffic between two hosts. Their connections still seem open, and dials time out.
   */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  cutOneWay(from: string, to: string): void {
    this.#path(from, to).cut();
  }

  /**
   * Drops large frames from one host to another, as a link with a wrong MTU does. TCP keeps data in
   * order, so a connection stands still in that direction from its first frame above `bytesMax` on.
   * Other connections, also new ones, pass their small frames. `heal` ends the fault.
   * @internal
   */
  dropLargeFrames(from: string, to: string, bytesMax = 1400): void {
    this.#path(from, to).dropFramesAbove(bytesMax);
  }

  /**
   * Silences open connections between two hosts in both directions, as when a NAT forgets them.
   * Neither end is told, and `heal` does not bring them back. New connections work. Returns the
   * number of connections silenced.
   * @param index selects one of the connections, counted from 0 in the order in which they were
   *   accepted. Without it, all are silenced.
   * @internal
   */
  silence(a: string, b: string, index?: number): number {
    const between = [...this.#ends.values()].filter(
      ({ host, peerHost }) => host.name === a && peerHost.name === b,
    );
    const chosen = between.filter((_, at) => index === undefined || at === index);
    for (const { out, peer } of chosen) {
      out.silence();
      this.#ends.get(peer)?.out.silence();
    }
    return chosen.length;
  }

  /**
   * Restores the traffic between two hosts that `cut` or `dropLargeFrames` blocked. Data sent in
   * the meantime now arrives on connections that are still open.
   */
  heal(a: string, b: string): void {
    this.healOneWay(a, b);
    this.healOneWay(b, a);
  }

  healOneWay(from: string, to: string): void {
    this.#path(from, to).heal();
  }

  healAll(): void {
    for (const path of this.#paths.values()) path.heal();
  }

  isCut(from: string, to: string): boolean {
    return this.#paths.get(pathName(from, to))?.isCut ?? false;
  }

  /** Sets the delay and bandwidth from one host to another. `undefined` restores the default. */
  setLink(from: string, to: string, model: LinkModel | undefined): void {
    this.#path(from, to).model = model ?? this.#defaultLink;
  }

  /** Sets the delay and bandwidth between all hosts, overriding any set with `setLink`. */
  setAllLinks(model: LinkModel): void {
    this.#defaultLink = model;
    for (const path of this.#paths.values()) path.model = model;
  }

  /**
   * Breaks all connections between two hosts, losing part of the data in flight. Returns the number
   * of connections broken.
   */
  reset(a: string, b: string): number {
    let count = 0;
    for (const end of this.#ends.values()) {
      const { host, peerHost, out } = end;
      const isBetween =
        (host.name === a && peerHost.name === b) || (host.name === b && peerHost.name === a);
      if (!isBetween) continue;
      out.truncate();
      out.push({ type: "reset" });
      count += 1;
    }
    return count / 2;
  }

  /** Kills the process of a host; its operating system tells the peers. */
  crash(name: string): void {
    this.#stop(name, "crashed", (out) => {
      out.truncate();
      out.push({ type: "reset" });
    });
  }

  /** Simulates a power failure of a host. Unlike in a crash, its peers get no reset. */
  powerOff(name: string): void {
    this.#stop(name, "off", (out) => {
      out.clear();
    });
  }

  /** Number of connection ends that are open, opening or closing, at a host or in total. */
  connectionCount(name?: string): number {
    return name === undefined ? this.#ends.size : (this.#hosts.get(name)?.connections.size ?? 0);
  }

  #stop(name: string, state: "crashed" | "off", tell: (out: MemoryPipe) => void): void {
    const host = this.#hosts.get(name);
    if (host?.state !== "up") return;
    host.state = state;
    host.ports.clear();
    host.timers = this.#options.timers;
    for (const connection of [...host.connections]) {
      const end = this.#ends.get(connection);
      if (end !== undefined) {
        tell(end.out);
        this.#ends.get(end.peer)?.out.clear();
      }
      connection.abandon();
    }
  }

  #listen(host: Host, options: ListenOptions, accept: Accept): Promise<Listener> {
    return Promise.resolve().then(() => {
      if (options.host !== undefined && options.host !== host.name) checkHost(options.host);
      checkPort(options.port);
      let { port } = options;
      if (port === 0) for (port = firstFreePort; host.ports.has(port);) port += 1;
      if (host.ports.has(port)) throw portInUse(host.name, port);
      const bound: Port = { accept, limits: frameBytesMax(options) };
      host.ports.set(port, bound);
      return {
        address: `ws://${host.name}:${port}`,
        close: () => {
          if (host.ports.get(port) === bound) host.ports.delete(port);
          return Promise.resolve();
        },
      };
    });
  }

  #dial(
    host: Host,
    address: string,
    handlers: ConnectionHandlers,
    options: DialOptions,
  ): Connection {
    const { timeoutMs = dialTimeoutMsDefault } = options;
    const connection = this.#makeEnd(host, address, frameBytesMax(options));
    connection.attach(handlers);
    const target = parseAddress(address);
    if (target === undefined) {
      const message = `${address}: not an address: use ws://host:port`;
      host.timers.defer(() => {
        connection.end(abnormalCode, { type: "unreachable", message });
      });
      return connection;
    }
    connection.limitDial(timeoutMs);
    this.#knock(host, connection, target);
    return connection;
  }

  /**
   * Sends the first packet of a connection attempt. The network's timers deliver it, because the
   * target host may be down and unable to run its own.
   */
  #knock(host: Host, connection: MemoryConnection, target: Target): void {
    const { timers, clock, random } = this.#options;
    const knock = new MemoryPipe({
      clock,
      random,
      timers: () => timers,
      path: this.#path(host.name, target.host),
      deliver: () => {
        const listening = this.#hosts.get(target.host);
        const { port } = target;
        if (listening?.state === "off") return;
        if (listening?.state === "up" && listening.ports.has(port)) {
          listening.timers.after(0, () => {
            this.#accept(listening, port, host, connection);
          });
          return;
        }
        this.#refuse(host, connection, target.host);
      },
    });
    knock.push({ type: "ping" });
  }

  #refuse(host: Host, connection: MemoryConnection, from: string): void {
    const { clock, random } = this.#options;
    const message = `${connection.remoteAddress}: connection refused, nobody listens there`;
    const answer = new MemoryPipe({
      clock,
      random,
      timers: () => host.timers,
      path: this.#path(from, host.name),
      deliver: () => {
        if (host.state === "up") connection.end(abnormalCode, { type: "refused", message });
      },
    });
    answer.push({ type: "reset" });
  }

  #accept(host: Host, portNumber: number, from: Host, dialled: MemoryConnection): void {
    const port = host.ports.get(portNumber);
    if (dialled.state !== "opening" || host.state !== "up") return;
    if (port === undefined || host.connections.size >= connectionCountMax) {
      this.#refuse(from, dialled, host.name);
      return;
    }
    const address = `${from.name}:${firstFreePort + (this.#dialCount++ % 16_384)}`;
    const accepted = this.#makeEnd(host, address, port.limits);
    this.#connect(from, dialled, host, accepted);
    this.#connect(host, accepted, from, dialled);
    accepted.open();
    this.#ends.get(accepted)?.out.push({ type: "opened" });
    accepted.attach(port.accept(accepted));
  }

  #makeEnd(host: Host, remoteAddress: string, frameLimits: FrameBytesMax): MemoryConnection {
    const connection = new MemoryConnection({
      clock: this.#options.clock,
      timers: host.timers,
      remoteAddress,
      frameBytesMax: frameLimits,
      verifyFrames: this.#options.verifyFrames ?? true,
      ended: (end) => {
        host.connections.delete(end);
        this.#ends.delete(end);
      },
    });
    host.connections.add(connection);
    return connection;
  }

  #connect(host: Host, end: MemoryConnection, peerHost: Host, peer: MemoryConnection): void {
    const { clock, random } = this.#options;
    const out = new MemoryPipe({
      clock,
      random,
      path: this.#path(host.name, peerHost.name),
      timers: () => peerHost.timers,
      deliver: (item) => {
        if (peerHost.state === "up") peer.receive(item);
        else this.#answerForTheDead(peerHost, end);
      },
    });
    end.connect(out, peer);
    this.#ends.set(end, { host, peerHost, out, peer });
  }

  /** Resets a connection to a host that has since restarted, as its operating system would. */
  #answerForTheDead(host: Host, sender: MemoryConnection): void {
    if (this.#hosts.get(host.name)?.state !== "up") return;
    const { clock, random } = this.#options;
    const senderHost = this.#ends.get(sender)?.host;
    if (senderHost === undefined) return;
    const answer = new MemoryPipe({
      clock,
      random,
      timers: () => senderHost.timers,
      path: this.#path(host.name, senderHost.name),
      deliver: (item) => {
        if (senderHost.state === "up") sender.receive(item);
      },
    });
    answer.push({ type: "reset" });
  }

  #path(from: string, to: string): MemoryPath {
    const name = pathName(from, to);
    let path = this.#paths.get(name);
    if (path === undefined) {
      path = new MemoryPath(this.#defaultLink);
      this.#paths.set(name, path);
    }
    return path;
  }
}

interface Target {
  readonly host: string;
  readonly port: number;
}

function parseAddress(address: string): Target | undefined {
  const match = /^ws:\/\/([^/:]+):(\d{1,5})\/?$/.exec(address);
  return match === null ? undefined : { host: match[1] ?? "", port: Number(match[2]) };
}

function pathName(from: string, to: string): string {
  return `${from} ${to}`;
}

function frameBytesMax(options: DialOptions | ListenOptions): FrameBytesMax {
  const later = options.maxFrameBytes ?? maxFrameBytesDefault;
  const first = "maxFirstFrameBytes" in options ? options.maxFirstFrameBytes : undefined;
  return { first: first ?? later, later };
}
