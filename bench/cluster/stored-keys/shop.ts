/**
 * The program of a shop's node. It calls itself, so that its costs include no network. It sends a
 * report to its parent, and then serves until it is ended.
 */
import assert from "node:assert/strict";
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { startNode } from "../../lib/start-node.ts";
import { jsonUs, startMeter, type Cost } from "./costs.ts";
import { messages, orderKeyOf, orderLines, stockOf, type Orders } from "./data.ts";
import { functions } from "./functions.ts";

export interface ShopArguments {
  readonly job: "fill" | "read" | "read and change";
  readonly dataDir: string;
  readonly isSmoke: boolean;
}

export interface ShopReport {
  readonly address: string;
  /** The cost of each kind of work, and the microseconds of the same with JSON in a file. */
  readonly costs: Record<string, Cost & { readonly jsonUs?: number }>;
}

const orderCallerCount = 32;
/** A shorter measurement would depend on whether a full garbage collection happens to fall into it. */
const readRounds = { orders: 2, chats: 100 };
const rowsPerCall = 500;
/** Time for the log to write what answered calls have left. */
const flushMs = 100;

const { job, dataDir, isSmoke } = JSON.parse(process.argv[2]!) as ShopArguments;
const { small, large, chats } = stockOf(isSmoke);
const costs: ShopReport["costs"] = {};
process.on("disconnect", () => process.exit());

const sinceStart = startMeter();
const storage = { dataDir, acks: 1, coldKeys: true, partitions: 128 };
const node = await startNode({ functions, ...storage, listen: { port: 0 }, logger: "error" });
const start = sinceStart();
const orderAt = (orders: Orders, visit: number) => node.get("order", orderKeyOf(orders, visit));
const chatAt = (visit: number) => node.get("chat", `chat-${visit % chats.count}`);

await (job === "fill" ? fill() : measureReads());
if (job === "read and change") await measureChanges();
process.send!({ address: node.address, costs } satisfies ShopReport);

async function fill(): Promise<void> {
  for (const orders of [small, large])
    await visit(0, orders.count, (at) => orderAt(orders, at).place(orders.lineCount));
  for (let chat = 0; chat < chats.count; chat++)
    await visit(0, chats.rowCount / rowsPerCall, () => chatAt(chat).append(rowsPerCall), 1);
  await node.leave();
}

async function measureReads(): Promise<void> {
  const sinceSearch = startMeter();
  const { count } = await node.total("order", { timeoutMs: patienceMs });
  const search = sinceSearch();
  assert.equal(count, small.count + large.count);

  const page = await warmCost(
    readRounds.chats * chats.count,
    (at) => checkChat(at, chats.rowCount),
    1,
  );
  const pageUs = jsonUs([...messages.entries()], "read");
  costs["last 50 rows"] = { ...page, jsonUs: pageUs };

  let ordersUs = 0;
  for (const orders of [small, large]) {
    const read = await warmCost(readRounds.orders * orders.count, async (at) => {
      assert.equal(await orderAt(orders, at).status(), `placed ${orderKeyOf(orders, at)}`);
    });
    const orderUs = jsonUs(plainOrder(orders), "read");
    costs[`read ${orders.name}`] = { ...read, jsonUs: orderUs };
    ordersUs += orders.count * orderUs;
  }
  const chatsUs = (pageUs * chats.count * chats.rowCount) / messages.length;
  costs["first search"] = { ...search, jsonUs: ordersUs };
  costs["start"] = { ...start, jsonUs: ordersUs + chatsUs };
}

async function measureChanges(): Promise<void> {
  for (const orders of [small, large]) {
    const change = await warmCost(orders.count, (at) => orderAt(orders, at).mark(`sent ${at}`));
    costs[`change ${orders.name}`] = { ...change, jsonUs: jsonUs(plainOrder(orders), "change") };
    assert.equal(await orderAt(orders, 0).status(), `sent ${orders.count}`);
    assert.deepEqual(await orderAt(orders, 0).lines(), plainOrder(orders).lines);
  }
  const rowsPerChat = 20;
  costs["append a row"] = await warmCost(
    rowsPerChat * chats.count,
    (at) => chatAt(at).append(1),
    1,
  );
  await checkChat(0, chats.rowCount + 2 * rowsPerChat);
}

async function checkChat(at: number, rowCount: number): Promise<void> {
  assert.equal((await chatAt(at).lastPage()).at(-1)?.[0], rowCount - messages.length);
}

function plainOrder({ lineCount }: Orders) {
  const lines = Object.fromEntries(orderLines.slice(0, lineCount));
  return { customer: "customer-10", status: "placed", lines };
}

type Call = (at: number) => Promise<unknown>;

/** Makes `count` calls to warm up, and returns the mean cost of as many more. */
async function warmCost(count: number, call: Call, callerCount?: number): Promise<Cost> {
  await visit(0, count, call, callerCount);
  const cost = startMeter();
  await visit(count, 2 * count, call, callerCount);
  await pause(flushMs);
  return cost(count);
}

/** Callers yield after each call, or they would keep the node from packing and writing its keys. */
function visit(
  from: number,
  to: number,
  call: Call,
  callerCount = orderCallerCount,
): Promise<void> {
  return eachIndex(from, to, (at) => call(at).then(() => nextTurn()), callerCount);
}
