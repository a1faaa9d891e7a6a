/** An operator pages through a table. `TEST_PICTURES=FOLDER` keeps a screenshot of every stage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "../processes/project.ts";
import { requires } from "../support/requires.ts";
import { openConsole } from "./open-console.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const chat = defineFunction({
    state: { messages: crdt.table(), members: crdt.table(), font: crdt.register({ size: 12 }) },
    handlers: {
      post({ state }, texts) {
        for (const text of texts) state.messages.set([state.messages.size + 1, "ann"], { text });
      },
      join: ({ state }, names) => names.forEach((name) => state.members.set(name, true)),
    },
  });`;

async function startChat(project: Project) {
  const node = await project.start();
  const chat = (await project.connect([node]))("chat", "a/b");
  const texts = Array.from({ length: 6_000 }, (_, index) => `message ${index + 1}`);
  texts[1_501] = `<img src=x> ${"a long story ".repeat(60)}${"z".repeat(200)} the end`;
  await chat["post"]!(texts);
  return { node, chat, texts };
}

test("the console pages both ways, jumps, and unfolds values", requires("chromium"), async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  const { node, chat } = await startChat(project);
  const { page, see, press, judge, faults } = await openConsole(project, node);
  const jump = async (rowKey: string, table = 0): Promise<void> => {
    await page.getByLabel("Row key").nth(table).fill(rowKey);
    await page.keyboard.press("Enter");
  };
  await press("link", "State");
  await press("link", "a/b");
  await see("Rows 1 to 25 of 6,000");
  await see("The table is empty.");
  await press("button", "Next");
  await see("Rows 26 to 50 of");
  await chat["post"]!(["just now"]);
  await press("button", "Last");
  await see("just now");
  await press("button", "Previous");
  await see("Rows 5,952 to 5,976 of");
  assert.equal(await page.locator(".rows td").first().textContent(), '[5952,"ann"]');
  await judge("table-1-page");

  await jump("[1500]");
  await see("Rows 1,500 to 1,524 of");
  assert.equal(await page.getByText("the end").isVisible(), false);
  await page.locator(".rows summary").press("Enter");
  await see("the end");
  await chat["join"]!(["ann", "bob", "cy"]);
  await jump("b", 1);
  await see("Rows 2 to 3 of 3");
  await judge("table-2-long-value");

  await jump("[9999]");
  await see("No rows from here on.");
  await press("button", "Previous");
  await see("Rows 5,977 to 6,001 of");
  await jump("{}");
  await see("invalid_argument");
  await judge("table-3-wrong-key");
  await press("button", "First");
  await see("Rows 1 to 25 of");
  assert.equal(await page.getByText("Rows of font").count(), 0);
  // Chromium logs the refusals of the wrong row key and of `font`.
  assert.deepEqual(
    faults().filter((fault) => !/status of 40[04]/.test(fault)),
    [],
  );
});

test("state rows prints a whole table, or the part that the console shows", async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  const { node, texts } = await startChat(project);
  const run = (...words: string[]) =>
    project.run(["state", "rows", "chat/a/b", ...words, "--node", node.address]);
  const all = texts.map((text, index) => `${JSON.stringify([[index + 1, "ann"], { text }])}\n`);
  assert.equal((await run("messages", "--json")).stdout, all.join(""));
  const some = await run("messages", '{"lt":[9]}', "--descending", "--limit", "2");
  assert.equal(some.stdout, '[8,"ann"]\t{"text":"message 8"}\n[7,"ann"]\t{"text":"message 7"}\n');
  assert.match((await run("font")).stderr, /no table 'font'; it has messages, members/);
});

test(
  "the console and state get show what a schema rejects as it is stored",
  requires("chromium"),
  async (t) => {
    const strict = `
    import { crdt, defineFunction } from "latticework";
    const validate = (value) => typeof value === "number" ? { value } : { issues: [{ message: "no number" }] };
    const Count = { "~standard": { version: 1, vendor: "test", validate } };
    export const chat = defineFunction({
      state: { messages: crdt.table(Count), topic: crdt.register(Count, 0) },
      handlers: { post: () => 0 },
    });`;
    const lax = strict
      .replace("table(Count), topic: crdt.register(Count, 0)", "table(), topic: crdt.register(0)")
      .replace(
        "() => 0",
        `({ state }) => [state.messages.set(1, "a row"), state.topic.set("cats")].length`,
      );
    const project = new Project(t, { "functions.mjs": lax, "strict.mjs": strict });
    const node = await project.start("--accept-deploys");
    await (
      await project.connect([node])
    )("chat", "a/b")["post"]!();
    const forced = await project.run(["deploy", "strict.mjs", "--force", "--node", node.address]);
    assert.equal(forced.how, 0);
    const got = await project.run(["state", "get", "chat/a/b", "--node", node.address]);
    assert.match(got.stdout, /"topic": ?"cats"/);
    const { see, press } = await openConsole(project, node);
    await press("link", "State");
    await press("link", "a/b");
    await see("a stored value does not fit the schema of topic");
    await see("cats");
    await see("a row");
  },
);
