/** Passes HTTP requests to simulated nodes, through the gateway that real nodes use. */
import type { UnderlyingDefaultSource } from "node:stream/web";
import type { Gateway } from "../gateway/gateway.ts";
import type { RouteSocket } from "../gateway/routes/route-socket.ts";
import { LatticeError } from "../model/error.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import type { SocketHandlers } from "../transport/exchange.ts";
import { runAtRealPace } from "./real-pace.ts";
import type { Life } from "./simulated-cluster.ts";
import { connectSockets, ownedByTest } from "./test-sockets.ts";

/** The response of a test node. If a route has accepted a WebSocket, it has the status 101, and the client's end. */
export type TestResponse = Response & { readonly webSocket?: WebSocket };

const gateways = new WeakMap<LatticeNode, Promise<Gateway>>();

/** Answers a request on a running node. @throws LatticeError `unavailable` if it stops first */
export async function fetchFrom(
  time: VirtualTime,
  life: Life,
  request: Request,
): Promise<TestResponse> {
  const node = life.node!;
  if (!gateways.has(node)) gateways.set(node, openGateway(node));
  const gateway = await time.standStill(gateways.get(node)!);
  const paced = <T>(work: Promise<T>): Promise<T> => atRealPace(time, life, work);
  const webSocket = await socketFor(time, request);
  const accept =
    webSocket && ((handlers: SocketHandlers) => connectSockets(time, life, webSocket, handlers));
  const response = await paced(gateway.fetch(request, accept));
  if (webSocket !== undefined && response.status === 101) {
    webSocket.protocol = response.headers.get("sec-websocket-protocol") ?? "";
    return Object.assign(response, { webSocket });
  }
  // The body of a route may make calls while it is read.
  const isOfRoute = gateway.routes.takes(new URL(request.url).pathname, false);
  const reader = isOfRoute ? response.body?.getReader() : undefined;
  if (reader === undefined) return response;
  const source: UnderlyingDefaultSource = {
    async pull(controller) {
      const { done, value } = await paced<{ done: boolean; value?: unknown }>(reader.read());
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  };
  return new Response(new ReadableStream(source, { highWaterMark: 0 }), response);
}

/** Returns the client's end for a request that asks for a WebSocket. */
async function socketFor(time: VirtualTime, request: Request): Promise<RouteSocket | undefined> {
  if (!request.headers.has("upgrade")) return undefined;
  const loaded = await time.standStill(import("../gateway/routes/route-socket.ts"));
  return new loaded.RouteSocket(request.url, ownedByTest);
}

/** Runs the simulation until some work has ended. Reading a body or verifying a signature may take real time. */
async function atRealPace<T>(time: VirtualTime, life: Life, work: Promise<T>): Promise<T> {
  const progress = { isOver: false };
  void Promise.allSettled([work]).then(() => (progress.isOver = true));
  await runAtRealPace(time, () => progress.isOver || !["up", "paused"].includes(life.state));
  if (progress.isOver) return work;
  throw new LatticeError("unavailable", `${life.id} stopped before it answered`);
}

/** Loads the gateway on first use, because most tests need neither it nor its libraries. */
async function openGateway(node: LatticeNode): Promise<Gateway> {
  const loaded = await import("../gateway/gateway.ts");
  const gateway = new loaded.Gateway(node.parts.foundation.platform);
  gateway.open(node);
  return gateway;
}
