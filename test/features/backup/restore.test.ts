/** The timers and the expiry of restored keys. `cuts.slow.test.ts` has their sends, events and tasks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { restoreCut, takeBackup } from "../transactions/backups.ts";
import { openClub, ttlMs } from "./club.ts";

test("restored keys keep their timers and expiry, and one that was expiring runs onExpire once", async () => {
  const [from, to] = [await openClub(), await openClub()];
  await from.done(from.hold("slow").take());
  await from.time.sleep(ttlMs + 5_000);
  for (const key of ["held", "paid"]) await from.done(from.hold(key).take());
  await from.done(from.hold("paid").pay());
  await from.done(from.member("ann").repeat());
  const backup = await takeBackup(from);
  await to.time.sleep(ttlMs + 10_000);
  await restoreCut(to, backup);
  const seen = () =>
    to.done(
      Promise.all([
        to.hold("held").seats(),
        to.hold("paid").seats(),
        to.room("freed").count(),
        to.member("ann").count(),
      ]),
    );
  await to.time.sleep(90_000);
  assert.deepEqual(await seen(), [1, 1, 1, 1]);
  await to.time.sleep(ttlMs);
  assert.deepEqual(await seen(), [0, 1, 2, 11]);
});
