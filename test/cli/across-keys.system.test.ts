/** Searches and events from a shell: by the commands, and by `curl` alone. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { httpOf, Project } from "../processes/project.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { CliProcess, program } from "./cli-process.ts";

const functions = `
  import { crdt, defineFunction, event } from "latticework";
  export const order = defineFunction({
    state: { customer: crdt.register(""), amount: crdt.counter() },
    index: { customer: (state) => state.customer.value, amount: (state) => state.amount.value },
    events: { placed: event() },
    handlers: {
      place(ctx, { customer, amount }) {
        ctx.state.customer.set(customer);
        ctx.state.amount.add(amount);
        ctx.emit("placed", amount);
      },
    },
  });
  export const post = defineFunction({
    state: { head: crdt.register({}) },
    index: { tag: (state) => state.head.value.tags },
    handlers: { write: (ctx, head) => ctx.state.head.set(head) },
    queries: { read: ({ state }, field) => (field ? state.head.value[field] : state.head.value) },
  });`;

async function open(t: TestContext) {
  const project = new Project(t, { "functions.mjs": functions });
  const flags = ["--port", String((await pickPorts(1))[0]), "--data-dir", "data"];
  return { project, flags, node: await project.start(...flags) };
}

test("find, total and tail", async (t) => {
  const { project, node } = await open(t);
  const get = await project.connect([node]);
  const place = (key: string, customer: string, amount: number) =>
    get("order", key)["place"]!({ customer, amount });
  await Promise.all([
    place("a", "ann", 30),
    place("b", "bob\u001b[2J", 200),
    place("c", "ann", 100),
  ]);
  const run = async (...words: string[]) => {
    const { stdout, stderr } = await project.run([...words, "--node", node.address]);
    return (stdout || stderr).trim().replaceAll(/ +/g, " ").split("\n ");
  };
  assert.deepEqual(await run("find", "order", '{"amount":{"gte":100}}', "--order", "amount"), [
    "key customer amount",
    "c ann 100",
    "b bob\\u001b[2J 200",
  ]);
  assert.deepEqual(await run("find", "order", "--limit", "1", "--json"), [
    '{"key":"a","values":{"customer":"ann","amount":30}}',
  ]);
  assert.deepEqual(
    await run("total", "order", '{"customer":"ann"}', "--by", "customer", "--sum", "amount"),
    ["group count sum", "ann 2 130", "(all) 2 130"],
  );
  assert.match((await run("find", "order", "amount=3")).join(), /write conditions as JSON/);
  const tail = new CliProcess(["tail", "order/a", "--node", node.address], { file: program });
  t.after(() => tail.signal("SIGKILL"));
  await tail.said(/placed {2}30\n/);
  await place("a", "ann", 5);
  await tail.said(/placed {2}5\n/);
  tail.signal("SIGINT");
  assert.equal((await tail.ended).how, 0);
});

test("find and total print CSV in which text stays text, and say what they leave out", async (t) => {
  const { project, node } = await open(t);
  const get = await project.connect([node]);
  const place = (key: string, customer: string) =>
    get("order", key)["place"]!({ customer, amount: -1 });
  await place("007", '=1+1,"a"\nb');
  await place("long", "x".repeat(1_025));
  await Promise.all(Array.from({ length: 1_000 }, (_, at) => place(`o${at}`, "ann")));
  const run = (...words: string[]) => project.run([...words, "--node", node.address]);
  const cell = `"'=1+1,""a""\nb"`;
  const found = await run("find", "order", "--csv");
  const lines = found.stdout.split("\r\n");
  assert.deepEqual(lines.slice(0, 2), ["\uFEFFkey,customer,amount", `"'007",${cell},-1`]);
  assert.deepEqual(lines.slice(1_002), ['"o999","ann",-1', ""]);
  assert.match(found.stderr, /cut short.* customer of long/);
  const total = await run("total", "order", "--by", "customer", "--sum", "amount", "--csv");
  const long = `"${"x".repeat(1_025)}",1,-1`;
  assert.equal(total.stdout, `group,count,sum\r\n${cell},1,-1\r\n"ann",1000,-1000\r\n${long}\r\n`);
  await place("odd", 7 as never);
  for (const verb of ["find", "total"]) {
    const words = [verb, "order", '{"customer":"7"}'];
    const refused = await run(...words);
    assert.deepEqual([refused.how === 0, refused.stdout], [false, ""]);
    assert.match(refused.stderr, /"odd", customer is indexed with another type/);
    assert.match((await run(...words, "--partial")).stderr, /1 key left out: odd \(customer has/);
  }
  const json = await run("find", "order", '{"customer":"7"}', "--partial", "--json");
  assert.equal(json.stdout, "");
  assert.match(json.stderr, /^{"leftOut":{"count":1,/);
  assert.equal((await run("keys", "order", "od", "--partial")).stdout, "odd\n");
});

test("arrays and a query's results are printed as tables, JSON and CSV", async (t) => {
  const { project, node } = await open(t);
  const get = await project.connect([node]);
  const write = (key: string, head: object) => get("post", key)["write"]!(head);
  await write("a", { tags: ["js", "a,b"], title: "=1" });
  await Promise.all(
    Array.from({ length: 1_100 }, (_, at) => write(`p${at + 1_000}`, { tags: ["go"] })),
  );
  await write("z", { tags: ["c"], "\u001b": "\u001b" });
  const run = (line: string) => project.run([...line.split(" "), "--node", node.address]);
  const lines = async (line: string) =>
    (await run(line)).stdout
      .trim()
      .replaceAll(/ +/g, " ")
      .split(/\r?\n ?/);
  const find = 'find post {"tag":{"in":["js","c"]}}';
  assert.deepEqual(await lines(find), ["key tag", 'a ["js","a,b"]', 'z ["c"]']);
  assert.deepEqual(await lines(`${find} --offset 1 --csv`), ["key,tag", `"z","'[""c""]"`]);
  const page = await run(`${find} --limit 1 --count --query read --input title --json`);
  assert.deepEqual([page.stdout, page.stderr], ['{"key":"a","result":"=1"}\n', '{"count":2}\n']);
  const all = await lines("find post --query read --offset 1 --csv");
  assert.deepEqual([all.length, all[0]], [1_102, 'key,"result.tags","result.\u001b"']);
  assert.deepEqual(await lines("query post read z none"), [
    "key result.tags result.\\u001b",
    'z ["c"] \\u001b',
    "none",
  ]);
  assert.deepEqual(await lines("query post read a z --input title --csv"), [
    "key,result",
    `"a","'=1"`,
    '"z",',
  ]);
  assert.match((await run("find post --input 1")).stderr, /--input needs --query/);
});

test(
  "curl alone finds keys, pages through them, and follows events over a restart",
  requires("curl"),
  async (t) => {
    const { project, flags, node } = await open(t);
    const curl = async (page: string, ...words: string[]) =>
      (await promisify(execFile)("curl", ["-sS", "--fail", httpOf(node, page), ...words])).stdout;
    const place = (key: string, amount: number) =>
      curl(
        `fn/order/${key}/place`,
        "-d",
        JSON.stringify({ customer: "ann", amount }),
        "-H",
        "Lattice-Acks: durable",
      );
    for (let n = 0; n < 8; n++) await place(`o${n}`, n);
    const found: string[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const where = ["-G", "--data-urlencode", 'where={"amount":{"gte":3}}'];
      const page = JSON.parse(await curl(`fn/order:find?limit=2&after=${after}`, ...where)) as {
        matches: { key: string }[];
        next?: string;
      };
      found.push(page.matches.map(({ key }) => key).join());
      after = page.next;
    }
    assert.deepEqual(found, ["o3,o4", "o5,o6", "o7"]);

    let said = "";
    const follow = () => {
      const id = [...said.matchAll(/^id: (.*)$/gm)].at(-1)?.[1] ?? "";
      const headers = ["-H", "Accept: text/event-stream", "-H", `Last-Event-ID: ${id}`];
      const reader = spawn("curl", ["-sN", httpOf(node, "fn/order/o1/events"), ...headers]);
      t.after(() => reader.kill());
      reader.stdout.on("data", (more: Buffer) => (said += more.toString()));
      return once(reader, "close");
    };
    const sees = (amount: number) =>
      until(`${amount} is seen`, patienceMs, () => said.includes(`"data":${amount},`));
    const ended = follow();
    await place("o1", 2);
    await sees(2);
    node.process.signal("SIGKILL");
    await Promise.all([ended, node.process.ended]);
    await project.start(...flags);
    await place("o1", 3);
    void follow();
    await place("o1", 4);
    await sees(4);
    assert.deepEqual(said.match(/(?<="data":)\d/g), ["1", "2", "3", "4"]);
  },
);
