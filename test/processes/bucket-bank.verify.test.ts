/** A bank on three processes without disks, whose bucket is on a real S3 server that fails. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { Overview } from "../../src/views/views.ts";
import { requires } from "../support/requires.ts";
import { startSeaweed, type Seaweed } from "../support/seaweed.ts";
import { httpOf, Project, type ProjectNode } from "./project.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const account = defineFunction({
    state: { balance: crdt.counter() },
    handlers: {
      deposit: (ctx, amount) => void ctx.state.balance.add(amount),
      transfer(ctx, { to, amount }) {
        if (ctx.state.balance.value < amount) return;
        ctx.state.balance.add(-amount);
        ctx.send(account, to).deposit(amount);
      },
    },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });`;

const names = Array.from({ length: 50 }, (_, at) => `a${at}`);
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b);

test(
  "a bank keeps its money while S3 hangs and dies, and all nodes are killed or stopped",
  requires("weed"),
  async (t) => {
    await using store = await startSeaweed();
    const relay = await relayTo(t, store);
    const project = new Project(t, { "functions.mjs": functions });
    project.env = {
      AWS_ENDPOINT_URL_S3: relay.endpoint,
      AWS_REGION: store.region,
      AWS_ACCESS_KEY_ID: store.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: store.credentials.secretAccessKey,
      AWS_SESSION_TOKEN: "",
    };
    const open = async () => {
      const nodes = await project.startThree("--bucket=s3://shop/bank", "--bucket-every=1s");
      const get = await project.connect(nodes);
      const all = (operation: string, input?: number) =>
        Promise.all(
          names.map((name) => get("account", name)[operation]!(input) as Promise<number>),
        );
      const stop = async (signal: NodeJS.Signals) => {
        for (const node of nodes) node.process.signal(signal);
        await get.close();
        const ends = await Promise.all(nodes.map((node) => node.process.ended));
        for (const { stderr } of ends)
          assert.ok(!stderr.includes(store.credentials.secretAccessKey));
        return ends.map(({ how }) => how);
      };
      return { node: nodes[0]!, get, all, stop };
    };

    const first = await open();
    await first.all("deposit", 1_000);
    let transferCount = 0;
    let isStopping = false;
    const paying = (async () => {
      for (; ; transferCount++) {
        const [from, to] = [7 * transferCount, 11 * transferCount + 1].map((at) => names[at % 50]!);
        await first.get("account", from!)["transfer"]!({ to, amount: 1 + (transferCount % 47) });
      }
    })().catch((error: unknown) => assert.ok(isStopping, error as Error));
    await nextInstant(first.node);

    store.pause();
    await until("the lag is reported", patienceMs, async () =>
      (await overviewOf(first.node)).troubles.some(({ what }) =>
        what.includes("nothing has been saved"),
      ),
    );
    const countInOutage = transferCount;
    await until("calls go on", patienceMs, () => transferCount > countInOutage + 100);
    store.resume();
    await nextInstant(first.node);

    await relay.killDuringUpload();
    await store.restart();
    await nextInstant(first.node);
    isStopping = true;
    await first.stop("SIGKILL");
    await paying;

    const second = await open();
    let before: number[] = [];
    await until("the sends under way arrive", patienceMs, async () => {
      before = await second.all("balance");
      return sum(before) >= 50_000;
    });
    assert.equal(sum(before), 50_000);
    assert.ok(before.some((balance) => balance !== 1_000));
    await second.all("deposit", 7);
    assert.deepEqual(await second.stop("SIGTERM"), [0, 0, 0]);

    const third = await open();
    assert.deepEqual(
      await third.all("balance"),
      before.map((balance) => balance + 7),
    );
  },
);

async function overviewOf(node: ProjectNode): Promise<Overview> {
  return (await (await fetch(httpOf(node, "admin/overview"))).json()) as Overview;
}

/** Waits for an instant that is later than this call. */
function nextInstant(node: ProjectNode): Promise<void> {
  const now = Date.now();
  const isSaved = async () => ((await overviewOf(node)).bucket?.kept?.newestAt ?? 0) > now;
  return until("an instant is saved", patienceMs, isSaved);
}

/** Forwards connections to the store, so that the test can kill it in the middle of a request. */
async function relayTo(t: TestContext, store: Seaweed) {
  let killed: ((done: Promise<void>) => void) | undefined;
  const server = createServer((near) => {
    const far = connect(Number(new URL(store.endpoint).port), "127.0.0.1");
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const)
      one.on("error", () => undefined).on("close", () => other.destroy());
    far.pipe(near);
    near.on("data", (bytes: Buffer) => {
      if (killed === undefined || !bytes.includes("PUT /shop/bank/data/"))
        return void far.write(bytes);
      const resolve = killed;
      killed = undefined;
      near.pause();
      far.write(bytes.subarray(0, -1), () => resolve(store.kill()));
    });
  }).listen(0, "127.0.0.1");
  t.after(() => void server.close());
  await once(server, "listening");
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    killDuringUpload: () => new Promise<void>((resolve) => (killed = resolve)),
  };
}
