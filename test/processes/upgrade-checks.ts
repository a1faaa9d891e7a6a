/** The load and the checks that the tests of upgrades share. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import type { Site, Version } from "./upgrade-site.ts";

export const partitionCount = 16;
export const keys = Array.from({ length: 40 }, (_, at) => `{k${at}}`);

/** Checks which deployed code answers, with enough keys to reach every node. */
export async function checkEdition(
  site: Site,
  edition: string,
  version: Version = "new",
): Promise<void> {
  await using client = await site.connect(version);
  const answers = await Promise.all(keys.map((key) => client.get("account", key).edition()));
  assert.deepEqual(new Set(answers), new Set([edition]));
}

/** Checks that transactions and tasks work, with enough keys to reach every node. */
export async function checkBank(site: Site): Promise<void> {
  await using client = await site.connect("new");
  await Promise.all(keys.map((key) => client.get("account", key).save()));
  const booked = () => sum((key) => client.get("account", key).booked());
  await site.until("all tasks have ended", async () => (await booked()) >= keys.length);
  const saved = await sum((key) => client.get("account", `${key}savings`).balance());
  assert.deepEqual([await booked(), saved], [keys.length, keys.length]);
}

/**
 * Keeps clients of a release busy with calls, sends, timers, transactions and tasks, and types into a
 * document. One more task waits throughout.
 * @returns a function that ends the load, and leaves its background work unfinished. Its result
 *   waits for that work in the upgraded cluster, and checks that everything took effect exactly once
 */
export async function load(t: TestContext, site: Site, release: Version) {
  let client = await site.connect(release);
  const callers = await Promise.all([1, 2, 3, 4].map(() => site.connect(release)));
  const note = await client.open("note", "letter");
  const held = client.get("account", "held");
  await held.hold();
  const state = { isBusy: true, roundCount: 0, typed: "", failures: [] as unknown[] };
  t.after(() => (state.isBusy = false));
  const loops = callers.map(async (caller) => {
    while (state.isBusy) {
      const round = state.roundCount++;
      const key = keys[round % keys.length]!;
      note.state.body.insert(state.typed.length, `${round} `);
      state.typed += `${round} `;
      const calls = [caller.get("tally", key).add(), caller.get("account", key).save()];
      if (site.hasWallets) calls.push(caller.get("wallet", key).pay(`paid by ${key}`));
      calls.push(caller.get("journal", key).append(round));
      await Promise.all(calls).catch((error: unknown) => state.failures.push(error));
      await pause(120);
    }
  });
  const effects = async () => ({
    calls: await sum(async (key) => (await client.get("tally", key).counts()).calls),
    timers: await sum(async (key) => (await client.get("tally", key).counts()).rings),
    sends: await client.get("total", "sent").count(),
    debits: -(await sum((key) => client.get("account", key).balance())),
    credits: await sum((key) => client.get("account", `${key}savings`).balance()),
    tasks: await sum((key) => client.get("account", key).booked()),
    ...(site.hasWallets && {
      payments: -(await sum((key) => client.get("wallet", key).balance())),
      receipts: await sum((key) => client.get("wallet", `paid by ${key}`).balance()),
    }),
  });
  const check = async (): Promise<void> => {
    client = await site.connect("new");
    await client.get("account", "held").proceed();
    await site.until("all timers, sends and tasks are done", async () => {
      const { calls, timers, sends, debits, tasks } = await effects();
      const isBooked = (await client.get("account", "held").booked()) > 0;
      return Math.min(timers, sends) >= calls && tasks >= debits && isBooked;
    });
    for (const [name, count] of Object.entries(await effects())) {
      assert.equal(count, state.roundCount, `${count} ${name} in ${state.roundCount} rounds`);
    }
    assert.equal(await client.get("account", "held").booked(), 1);
    assert.equal(await client.get("note", "letter").body(), state.typed);
    const lines = await Promise.all(keys.map((key) => client.get("journal", key).lines()));
    const rounds = [...Array(state.roundCount).keys()];
    assert.deepEqual(
      lines.flat().sort((a, b) => a - b),
      rounds,
    );
  };
  return async () => {
    await site.until("every key has been written", () => state.roundCount > keys.length);
    state.isBusy = false;
    await Promise.all([...loops, note.saved()]);
    assert.deepEqual(state.failures, []);
    await Promise.all([client, ...callers].map((each) => each.close()));
    t.diagnostic(`${state.roundCount} rounds`);
    return check;
  };
}

async function sum(read: (key: string) => Promise<number>): Promise<number> {
  return (await Promise.all(keys.map(read))).reduce((a, b) => a + b);
}
