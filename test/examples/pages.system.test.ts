/** The examples that have a page, started as their READMEs say and used in Chromium. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { connect } from "latticework/client";
import type { Page } from "playwright-core";
import type { Functions } from "../../examples/chat/functions.ts";
import { chunk, serveModel, startStandIn, words } from "../../examples/chat/stand-in.ts";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { slowTest } from "../support/is-thorough.ts";
import { reloadStored, visitPage } from "../support/open-page.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { builtPackage } from "./run-example.ts";

const chromium = requires("chromium");

async function serve(name: string, env: Record<string, string> = { PORT: "0" }) {
  const child = spawn(process.execPath, ["--import", "tsx", `examples/${name}/main.ts`], {
    cwd: repositoryRoot,
    env: { ...process.env, ...builtPackage, ...env },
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

/** The chat's stand-in, which sends as many words of each answer as the test allows. */
async function startPacedModel() {
  const responses: ServerResponse[] = [];
  const allowed: number[] = [];
  const changes = new EventEmitter();
  const standIn = await startStandIn(async (index, response) => {
    if (index === 0) responses.push(response);
    while (index >= (allowed[responses.indexOf(response)] ?? 0)) await once(changes, "change");
  });
  /** Returns the text that the request with this index will then have got. */
  const allow = (request: number, count: number): string => {
    allowed[request] = count;
    changes.emit("change");
    return words.slice(0, count).join("");
  };
  return { ...standIn, responses, allow };
}

async function askChat(page: Page, prompt: string): Promise<void> {
  await page.fill("input", prompt);
  await page.click("#ask");
}

test(
  "chat: an answer outlasts a reload and a kill, and Stop aborts the next",
  chromium,
  async () => {
    using model = await startPacedModel();
    await using server = await serve("chat", {
      PORT: "0",
      MODEL_URL: model.url,
      MODEL_API_KEY: "",
    });
    await using browser = await visitPage(server.url);
    const { page } = browser;
    await askChat(page, "<b>Who</b> are you?");
    await shows(page, "dd", model.allow(0, 30));
    await page.reload();
    await shows(page, "dd", model.allow(0, 30));
    await shows(page, "dd", model.allow(0, 40));

    const [, pid] = /^Process (\d+) is/.exec((await page.textContent("#status"))!)!;
    process.kill(Number(pid), "SIGKILL");
    await shows(page, "dd", model.allow(1, 5));
    const whole = model.allow(1, words.length);
    await page.locator("#stop:disabled").waitFor({ timeout: patienceMs });
    await shows(page, "dt, dd", `<b>Who</b> are you?,${whole}`);

    await askChat(page, "Again");
    await shows(page, "dd", `${whole},${model.allow(2, 5)}`);
    await page.click("#stop");
    await until("the request is aborted", patienceMs, () => model.responses[2]!.destroyed);
    await page.reload();
    await shows(page, "dd", `${whole},${model.allow(2, 5)}Stopped.`);
    assert.equal(model.responses.length, 3);
    // The browser reports its attempts to reach the node that was killed.
    assert.deepEqual(
      browser.complaints.filter((complaint) => !complaint.startsWith("WebSocket connection to")),
      [],
    );
  },
);

test("chat: without MODEL_URL a stand-in answers, and says so", chromium, async () => {
  await using server = await serve("chat", { PORT: "0", MODEL_URL: "" });
  await using browser = await visitPage(server.url);
  await askChat(browser.page, "Hello");
  await browser.page.getByText("I am a stand-in").waitFor({ timeout: patienceMs });
});

test("chat: a tool call waits through a reload to be approved or denied", chromium, async () => {
  await using server = await serve("chat", { PORT: "0", MODEL_URL: "", MODEL_API_KEY: "" });
  await using browser = await visitPage(server.url);
  const { page } = browser;
  for (const [name, result] of [
    ["Approve", "The mail to ann@example.org was printed"],
    ["Deny", "The user denied this."],
  ] as const) {
    await askChat(page, "Mail Ann");
    await page.getByRole("button", { name }).waitFor({ timeout: patienceMs });
    await page.reload();
    await page.getByRole("button", { name }).click();
    await page.getByText(`My tool says: ${result}`).waitFor({ timeout: patienceMs });
  }
  assert.deepEqual(browser.complaints, []);
});

/** Serves a chat whose model answers at once, but leaves the answer to "Stream" to the test. */
async function serveLongChat(t: TestContext, answer: string) {
  const streams: ServerResponse[] = [];
  const model = await serveModel((response, messages) =>
    messages.at(-1)!.content === "Stream"
      ? streams.push(response)
      : response.end(chunk({ content: answer }, "stop")),
  );
  const server = await serve("chat", { PORT: "0", MODEL_URL: model.url, MODEL_API_KEY: "" });
  const nodes = (await (await fetch(`${server.url}nodes.json`)).json()) as string[];
  const client = await connect<Functions>({ nodes });
  t.after(async () => {
    await client.close();
    await server.stop();
    model[Symbol.dispose]();
  });
  const chat = client.get("chat", "welcome").with({ timeoutMs: patienceMs });
  const ask = async (prompt: string): Promise<void> => {
    const task = await chat.ask(prompt);
    for await (const { latest } of chat.watch())
      if (latest?.id === task && latest.status !== "answering") return;
  };
  return { url: server.url, chat, ask, streams };
}

test("chat: older messages load without a jump while an answer streams", chromium, async (t) => {
  const { url, ask, streams } = await serveLongChat(t, "An answer\nof two lines.");
  const long: Record<number, string> = { 20: "x".repeat(99_000), 21: "€€€€€€€€€ ".repeat(9_900) };
  const prompts = Array.from({ length: 70 }, (_, at) => `Question ${at} ${long[at] ?? "?"}`);
  for (const prompt of prompts) await ask(prompt);
  await using browser = await visitPage(url);
  const { page } = browser;
  const inList = (code: string) =>
    page.evaluate<number>(`{ const list = document.querySelector("dl"); ${code} }`);
  const count = () => page.locator("dt").count();
  const stream = async (mark: string) => {
    streams[0]!.write(chunk({ content: `${"More text.\n".repeat(30)}${mark}\n` }));
    await page.getByText(mark).waitFor({ timeout: patienceMs });
  };
  await until("one page has loaded", patienceMs, async () => (await count()) === 21);
  await askChat(page, "Stream");
  await until("the model is asked", patienceMs, () => streams.length > 0);
  await stream("Begun");
  assert.equal(await inList("list.scrollHeight - list.scrollTop - list.clientHeight"), 0);

  const anchorTop = "anchor.getBoundingClientRect().top";
  for (let shown = 22; shown <= prompts.length; shown = await count()) {
    const top = await inList(`list.scrollTop = 0; self.anchor = list.firstChild; ${anchorTop}`);
    await stream(`Mark ${shown}`);
    await until("older messages load", patienceMs, async () => (await count()) > shown);
    assert.ok(Math.abs((await inList(anchorTop)) - top) <= 1);
  }
  assert.equal(await inList("list.scrollWidth - list.clientWidth"), 0);

  // The reader is inside the answer when it is saved, and when somebody else asks more.
  const place = await inList("list.scrollTop = list.scrollHeight - 2000; list.scrollTop");
  streams[0]!.end(chunk({}, "stop"));
  await page.locator("#stop:disabled").waitFor({ timeout: patienceMs });
  const later = ["One", "Two", "Three"];
  for (const prompt of later) await ask(prompt);
  await shows(page, "dt", [...prompts, "Stream", ...later].join());
  assert.equal(await inList("list.scrollTop"), place);
  assert.deepEqual(browser.complaints, []);
});

slowTest("chat: a full conversation says so, and keeps every exchange", chromium, async (t) => {
  const [prompt, answer] = ["€€€€ ".repeat(20_000), "and so on ".repeat(25_000)];
  const { url, chat, ask } = await serveLongChat(t, answer);
  let count = 0;
  const fill = async () => {
    for (; count < 200; count++) await ask(prompt);
  };
  await assert.rejects(fill, { code: "too_large" });
  assert.ok(count * Buffer.byteLength(prompt + answer) > 63 * 2 ** 20);
  for (let end = 1; end < count; end++)
    assert.ok((await chat.before(end))[0]?.replies[0]?.text === answer);

  await using browser = await visitPage(url);
  const { page } = browser;
  await askChat(page, "One more");
  await page.getByText("This conversation is full").waitFor({ timeout: patienceMs });
  assert.equal(await page.inputValue("input"), "One more");
  await Promise.all([page.waitForEvent("load"), page.evaluate("location.hash = 'next'")]);
  await askChat(page, "Hello");
  await shows(page, "dt", "Hello");
  assert.deepEqual(browser.complaints, []);
});
