/** The partition that stores the deployed code is lost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { historyName } from "../../../src/features/deploy/code-store.ts";
import { lostPartitionsFeature } from "../../../src/features/lost-partitions/feature.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { recoveryText } from "../../../src/views/recovery.ts";
import { account, openBank, prod } from "../bucket/bank.ts";
import { codeWorld } from "../deploy/code-world.ts";
import { ids, recoveries } from "./site.ts";

for (const { way, hasBucket } of recoveries)
  test(`deployed code, ${way}: the running release is stored again, and lost earlier ones are named`, async () => {
    const featureOptions = () => ({ deploy: codeWorld({ account }, () => ({ account })) });
    const bank = await openBank({ replicas: 2, featureOptions });
    const { time } = bank;
    const bucket = hasBucket ? prod : undefined;
    await bank.start(ids, { bucket });
    await time.sleep(5_000);
    const { partitions } = bank.node("a").parts;
    const keeper = bank.cluster
      .running()
      .find(({ parts }) => parts.partitions.isPrimary(partitions.partitionOf(historyName)))!;
    const { owners } = keeper.parts.partitions.replica(partitions.partitionOf(historyName))!;
    const victims = owners!.processes.map(nodeOf);
    const survivor = bank.node(ids.find((id) => !victims.includes(id)));
    const deploys = survivor.deploys!;
    // Each bundle is stored in two pieces.
    const deploy = (id: string) =>
      time.settled(
        deploys.deploy({ id, by: "ann" }, id, Buffer.from(id.padStart(600_000)), { trialMs: 0 }),
      );
    await deploy("saved");
    await time.sleep(15_000);
    bank.bucket.isDown = true;
    await deploy("unsaved");
    await deploy("running");
    bank.kill(victims);
    bank.bucket.isDown = false;
    for (const id of victims) {
      await bank.until(id, () => survivor.parts.cluster.members.get(id)?.status === "dead");
      survivor.forget(id);
    }
    const { partitionRecovery } = survivor.parts.feature(lostPartitionsFeature)!;
    const said = recoveryText(await time.settled(partitionRecovery.recover(true))).join();
    assert.match(said, hasBucket ? /1 earlier release is lost \(2\)/ : /releases is lost \(2, 1\)/);
    // After this rollback, no node has the code of release 3, so the next one reads it from the store.
    const rollBack = (to: number) =>
      time.settled(deploys.rollBack({ id: `to ${to}`, by: "ann" }, to));
    await rollBack(hasBucket ? 1 : 0);
    const { release, behind } = await rollBack(3);
    assert.deepEqual([release.number, release.bundle?.file, behind], [5, "running", []]);
    bank.assertNoDefects();
  });
