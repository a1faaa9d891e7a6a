/** What operators do from the command line, with a cluster of this process. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode } from "latticework/node";
import { functions } from "../../examples/cart/functions.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { requires } from "../support/requires.ts";
import { CliProcess, runCli } from "./cli-process.ts";

const options = { functions, logger: "silent", listen: { port: 0 } } as const;
const first = await startNode(options);
const second = await startNode({ ...options, join: [first.address], minNodes: 2 });
after(async () => {
  await second.leave();
  await first.leave();
});
const env = { LATTICEWORK_NODE: first.address };

async function answerOf(...words: readonly string[]): Promise<unknown> {
  const { how, stdout, stderr } = await runCli([...words, "--json"], { env });
  assert.equal(how, 0, stderr);
  return JSON.parse(stdout) as unknown;
}

test("functions and keys are found", async () => {
  const listed = (await answerOf("functions")) as readonly { readonly name: string }[];
  assert.deepEqual(
    listed.map(({ name }) => name),
    Object.keys(functions),
  );
  const place = (await answerOf("where", "cart/alice")) as { readonly primary: string };
  assert.ok([first.id, second.id].includes(place.primary));
  assert.ok(Array.isArray(await answerOf("top")));
});

test("the status lists functions that are no longer defined, with their keys", async () => {
  for (const key of ["a", "b", "c"]) await first.get("cart", key).add({ sku: "tea", quantity: 1 });
  const { cart: _, ...others } = functions;
  for (const node of [first, second]) await node.reload(others as typeof functions);
  const { undefinedFunctions } = (await answerOf("status")) as {
    readonly undefinedFunctions: readonly { readonly name: string; readonly entities: number }[];
  };
  assert.deepEqual(
    undefinedFunctions.map(({ name, entities }) => [name, entities]),
    [["cart", 3]],
  );
  const { stdout } = await runCli(["status"], { env });
  assert.match(stdout, /function cart is not defined on .+: 3 keys keep their state there/);
  for (const node of [first, second]) await node.reload(functions);
  assert.deepEqual(first.status().undefinedFunctions, []);
  assert.deepEqual(await first.get("cart", "a").total(), 1);
});

test("each view of the console is a command", async () => {
  for (const [words, says] of [
    ["keys cart --limit 2", /^a\nb\n$/],
    ["keys cart c", /^c\n$/],
    ["state get cart/a", /"tea":1/],
    ["state diff cart/a", /primary +no .*\n.*copy +no /],
    ["nodes", /alive .*\n.*alive .*\n\n +node +awake keys .*\n.+\n.+\n\n +ms from/],
    ["ring", /share %.*\n +127\.0\.0\.1:\d+ +\d/],
    ["timeline", /joined\n.*reloaded its functions/s],
    ["top cart", /\n +a +\d/],
  ] as const) {
    const { how, stdout, stderr } = await runCli(words.split(" "), { env });
    assert.equal(how, 0, stderr);
    assert.match(stdout, says);
  }
  assert.match((await runCli(["top", "crt"], { env })).stderr, /did you mean 'cart'/);
});

test("operations are measured, and failures are counted by their code", async () => {
  const words = ["--seconds", "1", "--concurrency", "4", "--keys", "10"];
  const result = (await answerOf("bench", "cart", "total", ...words)) as {
    readonly callsPerSecond: number;
    readonly failures: object;
  };
  assert.ok(result.callsPerSecond > 0);
  assert.deepEqual(result.failures, {});
});

test("the doctor says that two nodes are too few, by exit code too", async () => {
  const { how, stdout } = await runCli(["doctor"], { env });
  assert.equal(how, 5, stdout);
  assert.match(stdout, /✔ all nodes run the same functions/);
  assert.match(stdout, /✖ only 2 nodes: it takes 3 to tolerate a crash/);
});

test("a drained node is gone, and the events have told of it", async () => {
  const events = new CliProcess(["events"], { env });
  await events.said(/Ctrl-C ends it/);
  const mistyped = await runCli(["drain", `${second.id}0`], { env });
  assert.equal(mistyped.how, 2);
  assert.match(mistyped.stderr, new RegExp(`did you mean '${second.id}'`));
  assert.deepEqual(await answerOf("drain", second.id), { drained: second.id });
  await second.stopped;
  await events.said(/member\.left +node="/);
  events.signal("SIGINT");
  assert.equal((await events.ended).how, 0);
  const status = (await answerOf("status")) as { readonly nodes: readonly unknown[] };
  assert.equal(status.nodes.length, 1);
});

test("where nobody listens the exit code says unreachable", async () => {
  const { how, stderr } = await runCli(["status", "--node", second.address]);
  assert.equal(how, 3);
  assert.match(stderr, /no node answers at .*ECONNREFUSED/);
});

test(
  "doctor names an expired certificate, also if that keeps it from connecting",
  requires("openssl"),
  async (t) => {
    const certificates = await makeCertificates();
    t.after(() => certificates.remove());
    const tls = await certificates.make("node", ["IP:127.0.0.1"], 0);
    await using node = await startNode({ ...options, tls });
    await until(
      "it has expired",
      patienceMs,
      () => Date.now() > node.status().certificate!.expiresAt + 1_000,
    );
    const trusting = { env: { NODE_EXTRA_CA_CERTS: `${certificates.folder}/ca.crt` } };
    const remote = await runCli(
      ["doctor", "--node", node.address.replace("ws:", "wss:")],
      trusting,
    );
    assert.match(remote.stderr, /the TLS certificate of wss:.* has expired: renew it/);
    const local = await runCli(["status", "--node", node.address]);
    assert.match(local.stderr, /the TLS certificate for CN=node expired at/);
    assert.deepEqual([remote.how, local.how], [3, 0]);
  },
);

test("a password in a node's address is sent, and never printed", async () => {
  const logins = new Set<string | undefined>();
  await using node = await startNode({
    ...options,
    auth: ({ token, headers }) => {
      logins.add(`${token} ${String(headers["authorization"])}`);
      return { id: "ann", grants: [{ may: ["call", "query", "list", "observe"] }] };
    },
  });
  const address = node.address.replace("//", "//ann:hush@");
  const run = (verb: string[], path = "") =>
    runCli([...verb, "--node", address + path], { env: { LATTICEWORK_TOKEN: "token" } });
  for (const verb of [["functions"], ["keys", "cart"]]) {
    const [found, lost] = await Promise.all([run(verb), run(verb, ":1")]);
    assert.equal(found.how, 0, found.stderr);
    assert.notEqual(lost.how, 0);
    assert.doesNotMatch(
      JSON.stringify([found, lost].map((one) => one.stdout + one.stderr)),
      /hush/,
    );
  }
  assert.deepEqual([...logins], [`token Basic ${btoa("ann:hush")}`]);
});
