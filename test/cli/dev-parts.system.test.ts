/** What `dev` reads and prints, without its processes. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { crdt, defineFunction, transaction } from "latticework";
import { defineSink, defineSource, redisStream } from "latticework/connectors";
import type { NodeStatus } from "latticework/node";
import { addressesOf, asGiven } from "../../src/cli/addresses.ts";
import { copiesMade } from "../../src/cli/dev/copies-made.ts";
import { EnvFile } from "../../src/cli/dev/env-file.ts";
import { exampleCall } from "../../src/cli/dev/example-call.ts";
import { devLogger } from "../../src/cli/dev/dev-logger.ts";
import { logText } from "../../src/cli/dev/log-text.ts";
import { readableFields } from "../../src/platform/readable-fields.ts";

test(".env is read in every encoding, and yields to .env.local and the environment", (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-env-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const environment = { OWN: "shell" };
  const file = new EnvFile(path.join(folder, ".env"), environment);
  const text = `KEY="süß #1"\r\n# a comment\r\nOWN=file\r\nexport LAST=2\r\n`;
  for (const each of [text, `\uFEFF${text}`]) {
    const wide = Buffer.from(each, "utf16le");
    for (const bytes of [Buffer.from(each), wide, Buffer.from(wide).swap16()]) {
      writeFileSync(file.paths[0]!, bytes);
      file.load();
      assert.deepEqual(environment, { OWN: "shell", KEY: "süß #1", LAST: "2" });
    }
  }
  writeFileSync(path.join(folder, ".env.local"), "OWN=local\nKEY=local");
  file.load();
  assert.deepEqual(environment, { OWN: "shell", KEY: "local", LAST: "2" });
  writeFileSync(file.paths[1]!, "KEY=${LAST}/$KEY\\$a${NONE:-b}\nLAST=$OWN");
  file.load();
  assert.deepEqual(environment, { OWN: "shell", KEY: "shell/$ab", LAST: "shell" });
  writeFileSync(
    file.paths[1]!,
    "  # note\nKEY=${NONE:-${OWN}}}\n  \njunk\n\tLAST=${OWN:-${A:-b}}${A:-",
  );
  file.load();
  assert.deepEqual(environment, { OWN: "shell", KEY: "shell}", LAST: "shell${A:-" });
  const anyText = fc.string({ unit: fc.constantFrom("$", "${", "OWN", "KEY", ":-", "}", "😀") });
  for (const value of fc.sample(anyText, { seed: 1, numRuns: 100 })) {
    writeFileSync(file.paths[1]!, `KEY=${value.replaceAll("$", "\\$")}\nOWN=${value}`);
    file.load();
    assert.deepEqual(environment, { OWN: "shell", KEY: value, LAST: "2" });
  }
  writeFileSync(file.paths[0]!, 'DIR="C:\\repo"\nA:B=1\n  # note\nLAST=3');
  file.load();
  const found = ["DIR", "A:B", "LAST"].map((name) => Reflect.get(environment, name) as unknown);
  assert.deepEqual(found, ["C:\\repo", "1", "3"]);
  for (const each of file.paths) rmSync(each);
  file.load();
  assert.deepEqual(environment, { OWN: "shell" });
});

test("an error is printed with the user's frames and its cause, and cannot steer the terminal", () => {
  const error = new TypeError("no \u001B[2Jtea", { cause: "empty" });
  const frames = ["add (/shop/cart.ts:3:9)", "read (/node_modules/ws/a.js:1:1)", "node:net:1:1"];
  error.stack = ["TypeError", ...frames].join("\n    at ");
  assert.deepEqual(logText(["7400", "failed"], readableFields({ error, n: 1 })).split("\n"), [
    "  7400  failed  n=1",
    "    TypeError: no \\u001b[2Jtea",
    "      at add (/shop/cart.ts:3:9)",
    `    caused by "empty"`,
  ]);
});

test("the suggested first call is not one to a source or a sink", () => {
  const stream = redisStream({ url: "redis://127.0.0.1:1", stream: "readings" });
  const meter = defineFunction({
    state: { count: crdt.counter() },
    handlers: { read: (ctx) => ctx.state.count.add(1) },
  });
  const route = () => ({ key: "a" });
  const readings = defineSource({ from: stream, to: meter, handler: "read", route });
  const functions = { readings, peaks: defineSink({ to: stream }), meter };
  assert.deepEqual(exampleCall(functions), ["call", "meter/alice", "read"]);
});

test("the suggested first call is not a transaction that needs an input", () => {
  const pay = transaction((_ctx: unknown, amount: number) => amount);
  const till = defineFunction({ handlers: { pay, close: transaction(() => 0) } });
  assert.deepEqual(exampleCall({ till }), ["call", "till/alice", "close"]);
});

test("the wait for copies ends with what is missing, even if a node never answers", async () => {
  const isOwn = (): boolean => true;
  const status = {
    node: "a",
    members: [{ id: "a", status: "alive" }],
    copies: 1,
    partitionCount: 1,
    primaries: [{ partition: 0 }],
    underReplicated: [],
  } as unknown as NodeStatus;
  const ending = (...looks: NodeStatus[]): Promise<string> => {
    const answers = [...looks.map((look) => [look]), []];
    return copiesMade({ isOwn, statuses: () => Promise.resolve(answers.shift()!) });
  };
  assert.equal(await ending(status), "whole");
  assert.equal(await ending({ ...status, underReplicated: [0] }), "lacking");
  assert.equal(await ending({ ...status, primaries: [] }), "unled");
  // A partition that is being handed over is not lost.
  assert.equal(
    await ending({ ...status, underReplicated: [0] }, { ...status, primaries: [] }),
    "lacking",
  );
  const statuses = (): Promise<never> => new Promise(() => undefined);
  assert.equal(await copiesMade({ isOwn, statuses }, 1), "lacking");
});

test("an address is understood as it is typed or pasted", () => {
  const plain = ["host:7400", " ws://host:7400/", "http://host:7400", "HTTP://host:7400/"];
  assert.deepEqual(new Set(addressesOf(plain)), new Set(["ws://host:7400"]));
  assert.deepEqual(addressesOf("https://[::1]/lattice/"), ["wss://[::1]/lattice"]);
  const invocation = { words: [], options: { node: ["https://a/lattice/", "https://b/lattice"] } };
  assert.deepEqual(
    addressesOf(invocation.options.node).map((address) => asGiven(address, invocation)),
    ["wss://a/lattice/", "wss://b/lattice"],
  );
});

test("the log of a failed step names its task and step", (t) => {
  const write = t.mock.method(process.stderr, "write", () => true);
  devLogger({ level: "warn" }, ["7400"])
    .child({ function: "poll", key: "film", task: "announce", id: "1" })
    .child({ step: "post", attempt: 2 })
    .warn("failed");
  assert.deepEqual(write.mock.calls[0]?.arguments, [
    '  7400  poll/film announce  step="post"  attempt=2  warn  failed\n',
  ]);
});

test("advice goes to dev, which prints it once, and not to each node's log", (t) => {
  const write = t.mock.method(process.stderr, "write", () => true);
  const advice: string[] = [];
  const logger = devLogger({ level: "warn" }, ["7400"], (text) => advice.push(text));
  logger.warn("use watchReads", { advice: true });
  assert.deepEqual([advice, write.mock.callCount()], [["use watchReads"], 0]);
});

test("dev names the files and variables that Next.js reads otherwise, and no value", (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-env-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const before = { ...process.env };
  const file = new EnvFile(path.join(folder, ".env"), { SHELL_WINS: "shell" });
  const differences = (files: Record<string, string>): string => {
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
    file.load();
    return file.differencesFromNext().join("\n");
  };
  assert.equal(
    differences({ ".env": "HOST=a\nSHELL_WINS=b", ".env.local": "URL=$SHELL_WINS/a" }),
    "",
  );
  const told = differences({
    ".env": "HOST=secret\nURL=x\nAPI=$HOST/api\nMODE=secret\nSHELL_WINS=$HOST",
    ".env.development": "ADDED=secret",
    ".env.development.local": "MODE=secret2",
  });
  assert.match(told, /ignores \.env\.development\.local, .*\n.*ignores \.env\.development, /);
  assert.match(told, /would read ADDED, API, MODE otherwise/);
  assert.doesNotMatch(told, /secret/);
  assert.deepEqual({ ...process.env }, before);
});
