/** A shop whose orders each have a send, a timer, a task and an expiry. The functions run on the last release too. */
import { connect } from "../../../src/entry/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { awaitArrivals, sumOverKeys } from "../../lib/arrivals.ts";
import { keyOf } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { startNode } from "../../lib/start-node.ts";
import type { Subject } from "../../lib/subject.ts";
import { settled } from "../latticework.ts";

const nodeCount = 3;
const productCount = 100;
const reminderMs = 1_000;
const keptMs = 2_000;
const auditPatienceMs = 30_000;

// The option keeps the functions the same when `--against` runs them on an older release.
const define = defineFunction.with({ strict: true });
const product = define({
  state: { sold: crdt.counter() },
  handlers: { sell: (ctx) => ctx.state.sold.add(1) },
  queries: { sold: (ctx) => ctx.state.sold.value },
});
const order = define({
  state: { product: crdt.register(""), openCount: crdt.counter() },
  tasks: {
    async charge(task): Promise<void> {
      await task.step("pay", () => Promise.resolve("a receipt"));
      await task.call("tickOff");
    },
  },
  handlers: {
    place(ctx, productKey: string): void {
      ctx.state.product.set(productKey);
      ctx.state.openCount.add(2);
      ctx.send(product, productKey).sell();
      ctx.schedule("tickOff", { inMs: reminderMs });
      ctx.start("charge");
    },
    /** The timer and the task both end here, so an order expires only if both have run. */
    tickOff(ctx): void {
      ctx.state.openCount.add(-1);
      if (ctx.state.openCount.value === 0) ctx.expireIn(keptMs);
    },
  },
  queries: { isKept: (ctx) => ctx.state.product.value !== "" },
  // A handler makes the node act when the order expires, even if nobody calls it again.
  onExpire: () => undefined,
});
const functions = { order, product };

export const shop: Subject = {
  async serve(join) {
    const dataDir = ownFolder();
    const node = await startNode({
      functions,
      join,
      dataDir,
      listen: { port: 0 },
      logger: "error",
    });
    if (join.length === nodeCount - 1) await settled(node, nodeCount);
    return node.address;
  },
  async connect(nodes) {
    const client = await connect<typeof functions>({ nodes });
    let placedCount = 0;
    return {
      call() {
        const index = placedCount++;
        return client.get("order", keyOf(index)).place(keyOf(index % productCount));
      },
      async audit() {
        const sold = () => sumOverKeys(productCount, (key) => client.get("product", key).sold());
        await awaitArrivals(placedCount, sold, auditPatienceMs);
        const isGone = async (key: string) => Number(!(await client.get("order", key).isKept()));
        await awaitArrivals(placedCount, () => sumOverKeys(placedCount, isGone), auditPatienceMs);
      },
      close: () => client.close(),
    };
  },
};
