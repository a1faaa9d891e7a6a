/**
 * The client in a real browser against real nodes. The page has a strict content security policy,
 * and nothing of it may complain on the page's console.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { connect } from "latticework/client";
import { startNode, type Node } from "latticework/node";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { bundleClient } from "../support/bundle-client.ts";
import { openPage, strangerHost, type OpenPage } from "../support/open-page.ts";
import { requires } from "../support/requires.ts";
import { functions, type Functions } from "./functions.ts";
import type { Stories } from "./page.ts";

const needs = requires("chromium");
const folder = mkdtempSync(path.join(tmpdir(), "latticework-browser-"));
const listen = { port: 0 };
/** Nodes that left while a page knew them. */
const leftAddresses: string[] = [];
let script = "";
let node: Node<Functions>;
let open: OpenPage;

/** A string and no function: what tsx makes of a function does not run in a page. */
function tell<N extends keyof Stories>(
  name: N,
  ...args: Parameters<Stories[N]>
): Promise<Awaited<ReturnType<Stories[N]>>> {
  return open.page.evaluate(`stories.${name}(...${JSON.stringify(args)})`);
}

before(async () => {
  if (needs.skip !== undefined) return;
  const { entryFile } = await bundleClient({
    entry: path.join(import.meta.dirname, "page.ts"),
    outdir: folder,
    alias: { "latticework/client": path.join(repositoryRoot, "src/entry/client-browser.ts") },
  });
  script = entryFile;
  node = await startNode({ functions, listen, logger: "silent" });
  open = await openPage(script);
});

after(async () => {
  rmSync(folder, { recursive: true, force: true });
  if (needs.skip !== undefined) return;
  await open[Symbol.asyncDispose]();
  await node.leave();
});

test("a page calls functions and gets values, bytes and detailed replies", needs, async () => {
  assert.deepEqual(await tell("calls", node.address), {
    value: 1,
    hops: 1,
    degraded: false,
    bytes: [0, 127, 128, 255],
  });
  assert.equal(await node.get("room", "lobby").count(), 1);
});

test("2,000 calls at once from a page take effect once each", needs, async () => {
  assert.equal(await tell("many", node.address, 2_000), 2_000);
});

test("a page sees what others change", needs, async () => {
  const seen = tell("watch", node.address, "last");
  await until("the page watches", patienceMs, () => node.status().watches === 1);
  await using client = await connect<Functions>({ nodes: [node.address] });
  const watched = client.get("room", "watched");
  await watched.say({ from: "node", text: "first" });
  await watched.say({ from: "node", text: "last" });
  const counts = await seen;
  assert.equal(counts[0], 0, "the snapshot comes first");
  assert.deepEqual(counts.slice(-2), [2, 2], "as a state, and as the result of a query");
  await until("the watch ends with its loop", patienceMs, () => node.status().watches === 0);
});

test("a page hears broadcasts", needs, async () => {
  const heard = tell("listen", node.address, 3);
  await until("the page listens", patienceMs, () => node.status().watches === 1);
  for (const x of [1, 1, 2]) await node.get("room", "board").point([x]);
  assert.deepEqual(await heard, [[1], [1], [2]]);
});

test("every failure reaches a page as an error with a code", needs, async () => {
  assert.deepEqual(await tell("errors", node.address), {
    unknownFunction: { code: "not_found" },
    unknownHandler: { code: "not_found" },
    longKey: { code: "invalid_argument" },
    noValue: {
      code: "invalid_argument",
      data: {
        issues: [{ path: ["from"], message: "Set is not a value; send an array" }],
        issueCount: 1,
      },
    },
    tooLarge: { code: "too_large" },
    refused: { code: "failed_precondition", data: { from: "page" } },
    thrown: { code: "handler_error" },
    deadline: { code: "deadline_exceeded" },
    stillWorks: 0,
  });
});

test("a page goes on while the node that it called leaves", needs, async () => {
  const nodes: Node<Functions>[] = [];
  for (let n = 0; n < 3; n++) {
    const join = nodes.map(({ address }) => address);
    nodes.push(await startNode({ functions, listen, join, cluster: "leaving", logger: "silent" }));
  }
  try {
    const [first] = nodes;
    assert.ok(first !== undefined);
    const total = tell("steadily", [first.address], 400);
    await until("the page is at work", patienceMs, async () => {
      const said = await open.page.evaluate<number>("progress.said");
      return said > 50;
    });
    leftAddresses.push(first.address);
    await first.leave();
    const said = await open.page.evaluate<number>("progress.said");
    assert.ok(said < 400, "the node left while the page was calling");
    assert.equal(await total, 400);
  } finally {
    await Promise.all(nodes.map((each) => each.leave()));
  }
});

test("a page of another origin can call by HTTP, after the browser has asked", needs, async () => {
  const room = `${node.address.replace("ws:", "http:")}/fn/room/parlour`;
  const say = (text: string): string => {
    const headers = { "content-type": "application/json", "idempotency-key": `says ${text}` };
    const request = { method: "POST", headers, body: JSON.stringify({ from: "ann", text }) };
    return `fetch("${room}/say", ${JSON.stringify(request)}).then((answer) => answer.status)`;
  };
  assert.equal(await open.page.evaluate(say("hello")), 204);
  assert.equal(await open.page.evaluate(`fetch("${room}/count").then((a) => a.json())`), 1);
});

test("a node refuses the page of a stranger", needs, async () => {
  await using stranger = await openPage(script, strangerHost);
  const story = `stories.refusal(${JSON.stringify(node.address)})`;
  assert.deepEqual(await stranger.page.evaluate(story), { code: "unavailable" });
  assert.match(stranger.complaints.join("\n"), /Unexpected response code: 403/);
});

/**
 * A client that has no better link for a while dials its join address once more, though that node has
 * left. Chromium notes each refused connection by itself, and no page can keep it from that.
 */
function isRefusalOfLeftNode(complaint: string): boolean {
  return (
    complaint.includes("ERR_CONNECTION_REFUSED") &&
    leftAddresses.some((address) => complaint.includes(address))
  );
}

test("nothing of this made the page complain", needs, () => {
  const complaints = open.complaints.filter((complaint) => !isRefusalOfLeftNode(complaint));
  assert.deepEqual(complaints, []);
});
