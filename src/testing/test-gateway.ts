/** Passes HTTP requests to simulated nodes, through the gateway that real nodes use. */
import type { UnderlyingDefaultSource } from "node:stream/web";
import type { Gateway } from "../gateway/gateway.ts";
import { LatticeError } from "../model/error.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { runAtRealPace } from "./real-pace.ts";
import type { Life } from "./simulated-cluster.ts";

const gateways = new WeakMap<LatticeNode, Promise<Gateway>>();

/** Answers a request on a running node. @throws LatticeError `unavailable` if it stops first */
export async function fetchFrom(
  time: VirtualTime,
  life: Life,
  request: Request,
): Promise<Response> {
  const node = life.node!;
  if (!gateways.has(node)) gateways.set(node, openGateway(node));
  const gateway = await time.standStill(gateways.get(node)!);
  const paced = <T>(work: Promise<T>): Promise<T> => atRealPace(time, life, work);
  const response = await paced(gateway.fetch(request));
  // The body of a route may make calls while it is read.
  const isOfRoute = gateway.routes.takes(new URL(request.url).pathname);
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
