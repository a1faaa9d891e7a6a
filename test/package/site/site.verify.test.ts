/** The site that `npm run site` builds, served as plain files and read in Chromium. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { after, before, test } from "node:test";
import express from "express";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { visitPage } from "../../support/open-page.ts";
import { requires } from "../../support/requires.ts";
import { runNpm } from "../../support/run-command.ts";

const site = path.join(repositoryRoot, "site");
/** The HTML of each page, by the path of its address. */
const pages = new Map<string, string>();
let server: Server;
let origin: string;

before(async () => {
  await runNpm(["run", "site"], { cwd: repositoryRoot });
  for (const file of readdirSync(site, { recursive: true, encoding: "utf8" }))
    if (file.endsWith(".html")) pages.set(`/${file}`, readFileSync(path.join(site, file), "utf8"));
  server = express().use(express.static(site)).listen(0, "127.0.0.1");
  await once(server, "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

after(() => {
  server.closeAllConnections();
  server.close();
});

test("the site has every page of the manual, and highlights their code", () => {
  const names = readdirSync(path.join(repositoryRoot, "docs"))
    .filter((name) => name.endsWith(".md") && name !== "README.md")
    .map((name) => `/docs/${name.replace(/md$/, "html")}`);
  assert.deepEqual(
    [...names, "/docs/api/index.html"].filter((name) => !pages.has(name)),
    [],
  );
  assert.match(pages.get("/docs/functions.html")!, /--shiki-light:[^>]*>import</);
});

test("every link leads to a file and an anchor that exist", () => {
  const broken = [...pages].flatMap(([page, html]) =>
    [...html.matchAll(/<(?:a|img) [^>]*?(?:href|src)="([^"]*)"/g)]
      .map(([, address = ""]) => new URL(address, origin + page))
      .filter((url) => url.origin === origin && !exists(url))
      .map((url) => `${page}: ${url.pathname}${url.hash}`),
  );
  assert.deepEqual(broken, []);
});

function exists({ pathname, hash }: URL): boolean {
  const file = decodeURIComponent(pathname).replace(/\/$/, "/index.html");
  if (hash === "") return existsSync(path.join(site, file));
  return pages.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) === true;
}

test("the search finds the pages that explain a word", requires("chromium"), async () => {
  await using open = await visitPage(origin);
  const { page } = open;
  page.setDefaultTimeout(patienceMs);
  await page.waitForLoadState("networkidle");
  await page.getByRole("button", { name: "Search" }).click();
  for (const [word, found] of Object.entries({
    idempotency: "calls",
    cron: "timers",
    backup: "backup",
  })) {
    await page.getByRole("searchbox").fill(word);
    await page.locator(`a.result[href^="/docs/${found}.html"]`).first().waitFor();
  }
  assert.deepEqual(open.complaints, []);
});

test("diagrams are drawn, and their pages fit a phone", requires("chromium"), async () => {
  await using open = await visitPage(origin);
  const { page } = open;
  page.setDefaultTimeout(patienceMs);
  await page.setViewportSize({ width: 375, height: 667 });
  const illustrated = [...pages].filter(([, html]) => html.includes('class="diagram"'));
  assert.ok(illustrated.length >= 3);
  for (const [address] of illustrated) {
    await page.goto(origin + address);
    for (const diagram of await page.locator(".diagram").all())
      await diagram.locator("> svg").waitFor();
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 375, address);
  }
  assert.deepEqual(open.complaints, []);
});
