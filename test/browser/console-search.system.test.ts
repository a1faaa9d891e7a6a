/** An operator searches by tags, and pages through a query's results. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "../processes/project.ts";
import { requires } from "../support/requires.ts";
import { openConsole } from "./open-console.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const post = defineFunction({
    state: { tags: crdt.register([]) },
    index: { tag: (state) => state.tags.value },
    handlers: { tag: (ctx, tags) => ctx.state.tags.set(tags) },
    queries: { read: ({ key, state }, lead) => ({ title: lead + key, tags: state.tags.value.length }) },
  });`;

test(
  "the console shows arrays, and pages of a query's results",
  requires("chromium"),
  async (t) => {
    const project = new Project(t, { "functions.mjs": functions });
    const node = await project.start();
    const get = await project.connect([node]);
    await Promise.all(
      Array.from({ length: 105 }, (_, at) => get("post", `p${at + 100}`)["tag"]!(["go", "js"])),
    );
    const { page, see, press, judge, faults } = await openConsole(project, node);
    await press("link", "Search");
    await page.getByLabel("Conditions").fill('{"tag":{"in":["js","c"]}}');
    await page.getByLabel("Group by").fill("tag");
    await page.getByLabel("Skip").fill("2");
    await press("button", "Search");
    await see('["go","js"]');
    await page.getByLabel("Query").fill("read");
    await page.getByLabel("Input").fill('"<img src=x> "');
    await press("button", "Search");
    await see("<img src=x> p102");
    await press("link", "Next matches");
    await see("<img src=x> p204");
    const keys = page.getByRole("link", { name: /^p\d+$/ });
    assert.deepEqual(await keys.allTextContents(), ["p202", "p203", "p204"]);
    await judge("search-results");
    await page.getByLabel("List of keys").fill('["p100","none"]');
    await press("button", "Search");
    await see("<img src=x> none");
    assert.deepEqual(faults(), []);
  },
);
