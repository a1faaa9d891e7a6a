/**
 * An operator finds, reads and retries tasks in the console. `TEST_PICTURES=FOLDER` keeps a
 * screenshot of every stage.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { httpOf, Project } from "../processes/project.ts";
import { slowTest } from "../support/is-thorough.ts";
import { requires } from "../support/requires.ts";
import { openConsole } from "./open-console.ts";

/** The steps write their effects to a file, which shows every repetition. */
const shop = (amount: string): string => `
  import { appendFileSync } from "node:fs";
  import { crdt, defineFunction } from "latticework";
  const effect = (line) => appendFileSync("effects", line + "\\n");
  export const order = defineFunction({
    deadlineMs: 300_000,
    state: { placed: crdt.flag() },
    tasks: {
      async pay(task, bill) {
        await task.step("reserve", () => effect("reserve " + task.key));
        await task.waitFor("approval");
        const charge = () => effect("charge " + task.key + " " + ${amount});
        await task.step("charge", charge, { attempts: 2, backoffMs: 100 });
      },
    },
    handlers: {
      place: (ctx) => ctx.start("pay", { cents: 1999, currency: "EUR" }, { id: "payment" }),
      approve: (ctx) => ctx.notify("payment", "approval"),
    },
  });`;

const jobs = `
  import { setTimeout as delay } from "node:timers/promises";
  import { crdt, defineFunction } from "latticework";
  export const job = defineFunction({
    state: { begun: crdt.flag() },
    tasks: {
      async crawl(task) {
        for (let page = 1; page < 1000; page++) await task.step("page " + page, () => ({ page }));
        await task.sleep("next week", 7 * 86_400_000);
      },
      async book(task) {
        await Promise.all([
          task.step("describe " + "at length ".repeat(5), () => delay(80, "long".repeat(2000))),
          task.step("reserve", () => delay(150, { seat: "12A" })),
        ]);
        const charge = () => {
          throw new Error("<img src=x> " + "no answer ".repeat(40), { cause: new Error("socket closed") });
        };
        try {
          await task.step("charge", charge, { attempts: 3, backoffMs: 100 });
        } finally {
          await task.step("undo", () => delay(50));
        }
      },
    },
    handlers: { begin: (ctx, name) => ctx.start(name, { note: "<img src=x>" }, { id: name + "&1" }) },
  });`;

slowTest(
  "1,000 payments that a release has failed are retried after a rollback, and each pays once",
  requires("chromium"),
  async (t) => {
    const project = new Project(t, {
      "functions.mjs": shop("bill.cents"),
      "buggy.ts": shop("bill.total.cents"),
      effects: "",
    });
    // One node, because a slow machine could make three fail over, which may repeat a step.
    const node = await project.start("--accept-deploys");
    const run = async (...words: string[]): Promise<void> => {
      const { how, stderr } = await project.run([...words, "--node", node.address]);
      assert.equal(how, 0, stderr);
    };
    const effects = (): string[] =>
      readFileSync(project.at("effects"), "utf8").split("\n").slice(0, -1);
    const get = await project.connect([node]);
    const keys = Array.from({ length: 1_000 }, (_, index) => `o-${index}`);
    const { page, see, press, judge, faults } = await openConsole(project, node);
    await Promise.all(keys.map((key) => get("order", key)["place"]!()));
    await press("link", "Tasks");
    await see("1,000 waiting");
    await judge("1-waiting");

    await press("link", "Overview");
    await run("deploy", "buggy.ts", "--trial", "0s");
    await Promise.all(keys.map((key) => get("order", key)["approve"]!()));
    await see("1,000 failed tasks");
    await judge("2-first-screen");
    await press("link", "1,000 failed tasks");
    await see("pay, step charge");
    await press("link", "Tasks");
    await see(/1,000 ×.*reading 'cents'/);
    await judge("3-reason");

    const links = page.getByRole("link", { name: /^order\/o-/ });
    const firstPage = await links.allTextContents();
    await press("link", "Next page");
    await see("First page");
    assert.equal(new Set([...firstPage, ...(await links.allTextContents())]).size, 50);
    await links.first().press("Enter");
    await see("2 attempts");
    await see("1999");
    await judge("4-task");

    await run("rollback");
    await press("link", "All tasks");
    page.once("dialog", (dialog) => void dialog.accept());
    await press("link", "Retry or discard");
    await press("button", "Retry all");
    await see("Retried 1,000 of 1,000");
    await until("all have paid", patienceMs, () => effects().length >= 2_000);
    await see("No failed work");
    await judge("5-retried");
    const expected = keys.flatMap((key) => [`reserve ${key}`, `charge ${key} 1999`]);
    assert.deepEqual(effects().sort(), expected.sort());
    assert.deepEqual(faults(), []);
  },
);

test(
  "long tasks stay readable, and an undone one is retried only after a warning",
  requires("chromium"),
  async (t) => {
    const project = new Project(t, { "functions.mjs": jobs });
    const node = await project.start();
    const get = await project.connect([node]);
    await get("job", "a/b?c")["begin"]!("crawl");
    for (const key of ["ann", "bob"]) await get("job", key)["begin"]!("book");
    const { page, see, press, judge, faults } = await openConsole(project, node);
    await press("link", "Tasks");
    await see("next week");
    await see("2 failed");
    await judge("6-kinds");
    await page.getByLabel("Age", { exact: true }).selectOption("older than 24h");
    await press("button", "Show");
    await see("No tasks match");
    assert.match(page.url(), /#tasks\?age=older\+than\+24h$/);

    await page.goto(httpOf(node, "console#state?function=job&key=a%2Fb%3Fc"));
    await press("link", "crawl&1");
    await see("1,000 steps");
    await judge("7-long-task");
    const widthOf = async (selector: string) =>
      (await page.locator(selector).last().boundingBox())!.width;
    assert.ok((await widthOf(".track i")) < 0.6 * (await widthOf(".track")), "the week is folded");
    await page.getByLabel("Find steps").fill("page 123");
    await page.locator("summary", { hasText: "page 123" }).press("Enter");
    await see("page: 123");

    await press("link", "All tasks");
    await press("link", "job/ann book");
    await see(/Caused by.*socket closed/);
    await page.locator("summary", { hasText: "describe" }).press("Enter");
    await see(/longlonglong/);
    await judge("8-undone-task");
    assert.equal(await page.locator("img").count(), 0);

    const warnings: string[] = [];
    page.on("dialog", (dialog) => {
      warnings.push(dialog.message());
      void dialog.accept();
    });
    await press("link", "Tasks of this key");
    await press("link", "Retry or discard");
    await press("button", "Retry all");
    await see("Retried 0 of 1");
    await judge("9-needs-force");
    await press("button", "Discard all");
    await see("Discarded 1 of 1");
    await press("link", "Failures");
    await press("button", "Force retry job/bob book");
    await see("Retried 1 of 1");
    assert.match(warnings.at(-1)!, /^Force a retry.*undone/s);
    assert.deepEqual(faults(), []);
  },
);
