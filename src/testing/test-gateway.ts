/** Passes HTTP requests to simulated nodes, through the gateway that real nodes use. */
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
  const response = gateway.fetch(request);
  const progress = { isAnswered: false };
  void Promise.allSettled([response]).then(() => (progress.isAnswered = true));
  // Reading the body and verifying a signature may take real time.
  await runAtRealPace(time, () => progress.isAnswered || !["up", "paused"].includes(life.state));
  if (progress.isAnswered) return response;
  throw new LatticeError("unavailable", `${life.id} stopped before it answered`);
}

/** Loads the gateway on first use, because most tests need neither it nor its libraries. */
async function openGateway(node: LatticeNode): Promise<Gateway> {
  const loaded = await import("../gateway/gateway.ts");
  const gateway = new loaded.Gateway(node.parts.foundation.platform);
  gateway.open(node);
  return gateway;
}
