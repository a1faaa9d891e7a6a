/** Sends that are under way when a cluster leaves the last release: each must take effect once. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { requires } from "../support/requires.ts";
import { firstStuck, type Functions as Mail } from "./functions/upgraded-mail.ts";
import { keys, partitionCount } from "./upgrade-checks.ts";
import { Site } from "./upgrade-site.ts";

const letters = Array.from({ length: 2 * firstStuck }, (_, at) => at);

describe("with the last release", requires("history"), () => {
  test("sends that are pending in its folder, backup and bucket arrive once and in order", async (t) => {
    const options = { hasDisks: true, partitionCount, expectedTrouble: /inbox|send|deadline/ };
    const site = await Site.open(t, { ...options, hasBucket: true });
    await site.add("old", 0);
    await site.succeed("old", 0, "deploy", "upgraded-mail.ts");
    const client = await site.connect<Mail>("old");
    for (const key of keys) {
      for (const letter of letters) await client.get("writer", key).post(letter);
      const inbox = client.get("inbox", key);
      await site.until("the first arrive", async () => (await inbox.letters()).length > 0);
    }
    const backup = `${site.dataDir(0)}-backup`;
    await site.succeed("old", 0, "state", "backup", backup);
    await site.saved(0);
    assert.ok((await client.get("inbox", keys[0]!).letters()).length <= firstStuck);
    await site.stop(0, "SIGKILL");

    const copy = await Site.open(t, options);
    copy.start("new", 0, ["--from", site.bucket]);
    await copy.until("it resumes", async () => (await copy.run("new", 0, "resume")).how === 0);
    await checkLetters(copy);

    const restored = await Site.open(t, options);
    await restored.add("new", 0);
    await restored.succeed("new", 0, "state", "restore", backup);
    await restored.succeed("new", 0, "resume");
    await checkLetters(restored);

    await site.add("new", 0);
    await checkLetters(site);
  });
});

async function checkLetters(site: Site): Promise<void> {
  await site.sendsArrived();
  const client = await site.connect<Mail>("new");
  for (const key of keys) assert.deepEqual(await client.get("inbox", key).letters(), letters);
}
