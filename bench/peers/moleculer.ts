/** Moleculer, services over its own TCP transporter: a counter in the memory of a service. */
import { Server } from "node:net";
import type { Subject } from "../lib/subject.ts";
import { requireLibrary } from "./installed.ts";

interface Broker {
  createService(schema: {
    readonly name: string;
    readonly actions: Readonly<
      Record<string, (ctx: { readonly params: { readonly key: string } }) => unknown>
    >;
  }): unknown;
  start(): Promise<void>;
  waitForServices(name: string): Promise<unknown>;
  call(action: string, params: { readonly key: string }): Promise<unknown>;
}

interface TcpTransporter {
  readonly opts: { readonly port: number };
  getNodeAddress(node: unknown): string;
}

interface MoleculerModule {
  readonly ServiceBroker: new (options: {
    readonly nodeID: string;
    readonly logger: boolean;
    readonly transporter: TcpTransporter;
  }) => Broker;
  readonly Transporters: {
    readonly TCP: new (options: {
      readonly udpDiscovery: boolean;
      readonly urls: readonly string[];
    }) => TcpTransporter;
  };
}

const host = "127.0.0.1";
const serverId = "server";

export const moleculer: Subject = {
  async serve() {
    const { broker, transporter } = brokerOf(serverId, []);
    const counts = new Map<string, number>();
    broker.createService({
      name: "counter",
      actions: {
        increment({ params: { key } }) {
          const count = (counts.get(key) ?? 0) + 1;
          counts.set(key, count);
          return count;
        },
      },
    });
    await broker.start();
    return `${host}:${transporter.opts.port}/${serverId}`;
  },
  async connect(addresses) {
    const { broker } = brokerOf("client", addresses);
    await broker.start();
    await broker.waitForServices("counter");
    return { call: (key) => broker.call("counter.increment", { key }) };
  },
};

function brokerOf(nodeID: string, urls: readonly string[]) {
  listenOnLoopback();
  const { ServiceBroker, Transporters } = requireLibrary("moleculer") as MoleculerModule;
  const transporter = new Transporters.TCP({ udpDiscovery: false, urls });
  // Nodes tell each other the name of their machine, which may stand for another address.
  transporter.getNodeAddress = () => host;
  return { broker: new ServiceBroker({ nodeID, logger: false, transporter }), transporter };
}

/** The transporter has no option for it, and would listen on every address of the machine. */
function listenOnLoopback(): void {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its own `this` below
  const { listen } = Server.prototype;
  Server.prototype.listen = function (this: Server, options: object, listening: () => void) {
    return listen.call(this, { ...options, host }, listening);
  } as typeof listen;
}
