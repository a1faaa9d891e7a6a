/** Runs one row of the table: a cluster in which all beginnings meet one reason at once. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { beginnings, type BeginningName } from "./beginnings.ts";
import { places, type Order } from "./orders.ts";
import { stageFor, type Reason, type Stage } from "./stage.ts";

interface Cell {
  readonly name: string;
  readonly beginning: BeginningName;
  readonly prefix: string;
  readonly orders: readonly Order[];
}

const ordersPerPlace = 2;
const waitMsMax = 20_000;
/** The time in which a handler that has finished could wrongly run once more. */
const afterMs = 15_000;

/** Runs a row, and reports each of its cells as a test of its own. */
export async function testRow(
  t: TestContext,
  reason: Reason,
  columns = Object.keys(beginnings) as BeginningName[],
): Promise<void> {
  const stage = await stageFor(reason);
  const { cluster, orders } = stage;
  t.after(() => cluster.close());
  await reason.prepare?.(stage);
  const cells = cellsOf(stage, columns);
  const keys = [...orders.byKey.keys()];

  const rivals = reason.hasCircles
    ? keys.map((key) => cluster.client.get("right", key).cross())
    : [];
  const rivalsEnded = Promise.allSettled(rivals);
  await cluster.advance(100);
  const begun = Promise.allSettled(
    cells.map(({ beginning, prefix, orders: own }) => {
      const ownKeys = own.map(({ key }) => key);
      return beginnings[beginning](stage, ownKeys, prefix);
    }),
  );
  const untilAt = cluster.time.now + waitMsMax;
  await cluster.time.run({ condition: () => orders.haveAllArrived, untilAt });
  await reason.strike?.(stage);
  stage.release();
  const [callers] = await Promise.all([begun, rivalsEnded]);
  await cluster.advance(afterMs);
  await cluster.settled();

  for (const [index, cell] of cells.entries()) {
    await t.test(cell.name, async () => {
      const caller = callers[index]!;
      if (caller.status === "rejected") throw caller.reason;
      for (const order of cell.orders) await checkEffects(stage, order);
      for (const order of cell.orders) checkRuns(runsOf(reason, cell), order);
    });
  }
}

function cellsOf(stage: Stage, columns: readonly BeginningName[]): Cell[] {
  return columns.flatMap((beginning, column) =>
    [false, true].map((isStamped) => {
      const prefix = `${column}-${isStamped ? "stamped" : "plain"}-`;
      const orders = Array.from({ length: ordersPerPlace * places.length }, (_, index): Order => {
        const key = keyOnPrimary(stage, `${prefix}${index}-`);
        const place = places[index % places.length]!;
        return {
          key,
          shop: place === "after the calls" ? key : prefix,
          isStamped,
          place,
          runs: [],
        };
      });
      for (const order of orders) stage.orders.byKey.set(order.key, order);
      const name = isStamped ? `${beginning}, with the time and a random id` : beginning;
      return { name, beginning, prefix, orders };
    }),
  );
}

function keyOnPrimary({ cluster, primary }: Stage, stem: string): string {
  for (let suffix = 0; suffix < 1_000; suffix++)
    if (cluster.primaryOf("worker", `${stem}${suffix}`) === primary) return `${stem}${suffix}`;
  return assert.fail(`${primary} leads no partition`);
}

/** Checks that each of the four keys has one effect of an order, and that all have the same stamp. */
async function checkEffects({ cluster }: Stage, { key, shop, place }: Order): Promise<void> {
  const stampsOf = async (name: "account" | "shop" | "ledger" | "receipt", holder: string) => {
    const effects = await cluster.client.get(name, holder).effects();
    return effects.filter((effect) => effect.key === key).map(({ stamp }) => stamp);
  };
  const stamps = {
    account: await stampsOf("account", key),
    shop: await stampsOf("shop", shop),
    ledger: await stampsOf("ledger", key),
    receipt: await stampsOf("receipt", key),
  };
  const once = [stamps.account[0]];
  assert.deepEqual(
    stamps,
    { account: once, shop: once, ledger: once, receipt: once },
    `${key}, held up ${place}, has the effects ${JSON.stringify(stamps)}`,
  );
}

/** An `onExpire` is older than all other calls, so it never gives way in a circle. */
function runsOf({ runs, hasCircles }: Reason, { beginning }: Cell): Reason["runs"] {
  return hasCircles === true && beginning === "onExpire" ? "once" : runs;
}

function checkRuns(wanted: Reason["runs"], { key, place, runs, runCountAtPlace }: Order): void {
  const seen = `${key}, held up ${place}, ran in the versions ${runs.join(", ")}`;
  assert.equal(runCountAtPlace, 1, `it did not reach its place in its first run: ${seen}`);
  if (wanted === "once") assert.equal(runs.length, 1, `it ran again: ${seen}`);
  else assert.ok(runs.length > 1, `it did not run again: ${seen}`);
  if (wanted === "again, in version 2") assert.deepEqual([runs[0], runs.at(-1)], [1, 2], seen);
}
