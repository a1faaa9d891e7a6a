/**
 * Watches that reuse results are compared with plain calls, under random writes, expiry and faults.
 * `TEST_SEED` names the first seed, and `TEST_SEEDS` their number.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { functions, monitors, statusPages } from "./support/status-pages.ts";

const firstSeed = Number(process.env["TEST_SEED"] ?? 1);
const seedCount = Number(process.env["TEST_SEEDS"] ?? (isThorough ? 60 : 2));
const [keys, groups] = [
  [...monitors(9), "tick"],
  ["g0", "g1", "g2"],
];

for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
  test(`a watch that reuses results shows what a call returns (seed ${seed})`, async () => {
    await using stage = await statusPages(new VirtualCluster(seed));
    const { cluster, client, featureAt } = stage;
    const { random } = cluster.time;
    const anyOf = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!;
    const writes = [
      () => client.get("ledger", anyOf(keys)).beat(),
      () => client.get("ledger", anyOf(keys)).beat(),
      () => client.get("ledger", anyOf(keys)).remove(),
      () => client.get("ledger", anyOf(keys)).expireIn(1 + Math.floor(random() * 100)),
      () => client.get("group", anyOf(groups)).list(keys.filter(() => random() < 0.4)),
    ];
    const faults: ((host: string) => unknown)[] = [
      (host) => cluster.network.reset(host, anyOf(["a", "b", "c"].filter((one) => one !== host))),
      (host) => cluster.node(host).parts.replaceFunctions({ ...functions }),
      async (host) => {
        const { platform } = cluster.nodes.get(host)!;
        platform.pause();
        await cluster.sleep(anyOf([100, 600, 8_000]));
        platform.resume();
      },
      async (host) => {
        for (const other of ["a", anyOf(["b", "c"])])
          if (other !== host) cluster.network.cut(host, other);
        await cluster.sleep(anyOf([300, 8_000]));
        cluster.network.healAll();
      },
      async (host) => {
        cluster.crash(host);
        await cluster.start(host);
      },
    ];
    const page = client.get("page", "p");
    const begin = async (query: "many" | "each" | "up") => {
      const input = { keys: [...groups, "g0"], query };
      const watch = page.watch("groups", input);
      return { input, watch, screen: await stage.show(watch) };
    };
    const watched = [await begin("many"), await begin("each"), await begin("up")];
    for (let round = 0; round < 25; round++) {
      const writing = [0, 1, 2, 3].map(async () => {
        await new Promise<void>((resolve) => cluster.time.timers.after(random() * 60, resolve));
        await anyOf(writes)().catch(() => undefined);
      });
      const hasFault = random() < 0.2;
      if (hasFault) await anyOf(faults)(anyOf(["b", "c"]));
      await cluster.settled(Promise.all(writing));
      // Without a fault, this is just long enough for the expiries, and the sync must do the rest.
      await cluster.sleep(hasFault ? 15_000 : 120);
      for (const { input, watch, screen } of watched) {
        if (!hasFault) assert.ok(await cluster.settled(watch.sync()));
        const shown = screen.error ?? screen.last();
        assert.equal(shown, await cluster.settled(page.groups(input)), `round ${round}`);
      }
    }
    for (const { screen } of watched) await screen.end();
    const isFree = (host: string): boolean =>
      featureAt(host).interests.count + featureAt(host).nested.kept.bytes === 0;
    await cluster.until("all is freed", () => ["a", "b", "c"].every(isFree));
  });
}
