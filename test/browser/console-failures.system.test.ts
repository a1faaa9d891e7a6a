/** The console shows what fails as text, and its buttons deal with refused sends and tasks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { bank } from "../support/bank.ts";
import { visitPage } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";

test(
  "a refused transfer is found and redelivered in the console",
  requires("chromium"),
  async (t) => {
    const node = await startNode({ functions: bank, logger: "silent", listen: { port: 0 } });
    t.after(() => node.leave());
    const ann = node.get("account", "<img src=x>ann");
    await ann.transfer({ to: "bob", cents: 300 });
    await ann.transfer({ to: "dan", cents: 5 });
    await ann.plan();
    await assert.rejects(ann.audit("refuse"));

    await using browser = await visitPage(`${node.address.replace("ws:", "http:")}/console`);
    const { page, complaints } = browser;
    page.setDefaultTimeout(patienceMs);
    const sendTo = (key: string) =>
      page.getByRole("listitem").filter({ hasText: new RegExp(`account/${key} deposit.*closed`) });
    await page.getByRole("link", { name: "2 refused sends" }).click();
    await page.getByText("audit: <img src=x>").waitFor();
    await sendTo("bob").waitFor();
    assert.equal(await page.locator("img").count(), 0);

    const bob = node.get("account", "bob");
    await bob.reopen();
    await sendTo("bob").getByRole("button", { name: "Retry" }).click();
    await until("bob has the money", patienceMs, async () => (await bob.cents()) === 300);

    await sendTo("dan").getByRole("link", { name: /ann$/ }).click();
    await page.getByRole("row", { name: /interest deposit/ }).waitFor();
    await page.getByRole("row", { name: /vault\/main wait 42$/ }).waitFor();
    await page.getByRole("link", { name: "Failed work of this key" }).click();
    page.once("dialog", (dialog) => void dialog.accept());
    await sendTo("dan").getByRole("button", { name: "Discard" }).click();
    await page.getByText("No failed work").waitFor();
    await page.goBack();
    await page.getByText("No refused sends").waitFor();
    page.on("dialog", (dialog) => void dialog.accept());
    await page.getByRole("button", { name: "Cancel timer interest" }).click();
    await page.getByRole("button", { name: /^Discard send/ }).click();
    await page.getByText("No timers").waitFor();
    await page.getByText("No pending sends").waitFor();
    assert.deepEqual(complaints, []);
  },
);

test("all refused transfers are redelivered with one button", requires("chromium"), async (t) => {
  const node = await startNode({ functions: bank, logger: "silent", listen: { port: 0 } });
  t.after(() => node.leave());
  for (const key of ["ann", "eve"])
    await node.get("account", key).transfer({ to: "bob", cents: 5 });
  await until("both are refused", patienceMs, () => node.failedSends().length === 2);
  const bob = node.get("account", "bob");
  await bob.reopen();

  await using browser = await visitPage(`${node.address.replace("ws:", "http:")}/console#failures`);
  const { page, complaints } = browser;
  page.setDefaultTimeout(patienceMs);
  page.once("dialog", (dialog) => void dialog.accept());
  await page.getByRole("button", { name: "Retry all" }).click();
  await page.getByText("Retried 2 of 2 items").waitFor();
  await until("bob has the money", patienceMs, async () => (await bob.cents()) === 10);
  assert.deepEqual(complaints, []);
});

test("a stuck task is found and canceled in the console", requires("chromium"), async (t) => {
  const node = await startNode({ functions: bank, logger: "silent", listen: { port: 0 } });
  t.after(() => node.leave());
  const payout = node.get("payout", "ann");
  await payout.begin();

  const origin = node.address.replace("ws:", "http:");
  await using browser = await visitPage(`${origin}/console#state?function=payout&key=ann`);
  const { page, complaints } = browser;
  page.setDefaultTimeout(patienceMs);
  const row = page.getByRole("row", { name: /retrying connect 1 .*cannot reach .*<img src=x>/ });
  await row.waitFor();
  assert.equal(await page.locator("img").count(), 0);
  page.once("dialog", (dialog) => void dialog.accept());
  await row.getByRole("button", { name: "Cancel task -w&1" }).click();
  await page.getByRole("heading", { name: "1 task", exact: true }).waitFor();
  assert.deepEqual(await payout.ends(), ["-w&1 cancelled"]);
  assert.deepEqual(complaints, []);
});
