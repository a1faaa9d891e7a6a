/** The examples that have a page, started as their READMEs say and used in Chromium. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { reloadStored, visitPage } from "../support/open-page.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";

const chromium = requires("chromium");

async function serve(name: string, env: Record<string, string> = { PORT: "0" }) {
  const child = spawn(process.execPath, ["--import", "tsx", `examples/${name}/main.ts`], {
    ...{ cwd: repositoryRoot, env: { ...process.env, ...env } },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  const stop = async (): Promise<void> => {
    child.kill("SIGINT");
    await ended;
  };
  for await (const line of createInterface(child.stdout)) {
    const [, url] = /^Open (\S+)/.exec(line) ?? [];
    if (url !== undefined) return { url, stop, [Symbol.asyncDispose]: stop };
  }
  throw new Error(`${name} has ended`);
}

function shows(page: Page, selector: string, wanted: string): Promise<void> {
  const found = page.locator(selector);
  const read = async () =>
    selector === "textarea" ? found.inputValue() : (await found.allTextContents()).join();
  return until(
    `${selector} shows ${wanted}`,
    patienceMs,
    async () => (await read()).trim() === wanted,
  );
}

test("notes: a textarea, Quill and a handler write one text", chromium, async () => {
  await using server = await serve("notes");
  await using browser = await visitPage(server.url);
  const { page } = browser;
  await shows(page, "#status", "2 editors, saved");
  await page.locator("textarea").pressSequentially("plain ");
  await shows(page, ".ql-editor", "plain");
  await page.click(".ql-editor");
  await page.keyboard.press("Control+b");
  await page.keyboard.type("bold");
  await shows(page, "textarea", "plain bold");
  await fetch(`${server.url}lattice/fn/note/welcome/append`, { method: "POST", body: '"er"' });
  await shows(page, "textarea", "plain bolder");
  await page.reload();
  await shows(page, ".ql-editor strong", "bolder");
  assert.deepEqual(browser.complaints, []);
});

test("board: two people move cards, and the fourth in progress comes back", chromium, async () => {
  await using server = await serve("board");
  await using browser = await visitPage(server.url);
  const pages = [browser.page, await browser.page.context().newPage()] as const;
  await pages[1].goto(server.url);
  await shows(pages[0], "h2", "planned,doing,done");
  for (const [at, doing] of ["a", "b,a", "c,b,a", "c,b,a"].entries()) {
    await pages[0].fill("input", "abcd"[at]!);
    await pages[0].press("input", "Enter");
    await pages[at % 2]!.getByLabel(`Move ${"abcd"[at]!} to the top of doing`).click();
    for (const page of pages) await shows(page, "section:nth-child(2) span", doing);
  }
  await shows(pages[1], "#status", "Finish something first: three at a time.");
  for (const page of pages) await shows(page, "section:nth-child(1) span", "d");
  assert.deepEqual(browser.complaints, []);
});

test("field-notes: the page is used and reloaded while its server is down", chromium, async (t) => {
  const env = {
    PORT: String(await pickPorts(1)),
    DATA_DIR: mkdtempSync(path.join(tmpdir(), "field-notes-")),
  };
  t.after(() => rmSync(env.DATA_DIR, { recursive: true }));
  await using server = await serve("field-notes", env);
  await using browser = await visitPage(server.url);
  const { page } = browser;
  await page.fill("textarea", "Fog");
  await page.evaluate("navigator.serviceWorker.ready");
  await server.stop();
  await page.fill("textarea", "Fog at dawn");
  for (const species of ["heron", "snipe"]) {
    await page.fill("input", species);
    await page.press("input", "Enter");
  }
  await reloadStored(page);
  await shows(page, "textarea", "Fog at dawn");
  await using again = await serve("field-notes", env);
  await using other = await visitPage(again.url);
  await shows(other.page, "li", "1. heron,2. snipe");
  await shows(other.page, "textarea", "Fog at dawn");
});
