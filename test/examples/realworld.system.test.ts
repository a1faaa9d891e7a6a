/** The example on three nodes of `latticework start`, which take the requests in turn, as behind a load balancer. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { jwtVerify, SignJWT, UnsecuredJWT } from "jose";
import { LatticeError } from "latticework";
import type { NodeStatus } from "latticework/node";
import { createApi } from "../../examples/realworld/api.ts";
import { issueToken } from "../../examples/realworld/credentials.ts";
import { limit } from "../../examples/realworld/functions.ts";
import type { Article, List } from "../../examples/realworld/model.ts";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { CliProcess, runCli } from "../cli/cli-process.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { clusterSecret } from "../support/user.ts";

type Answer = List & { user: { token: string }; article: Article; comments: unknown[] };

const [secret, operatorToken] = [randomUUID(), randomUUID()];
const env = { TOKEN_SECRET: secret, OPERATOR_TOKEN: operatorToken };
const cwd = copyExample();
const ports = await pickPorts(3);
const origins = ports.map((port) => `http://127.0.0.1:${port}`);
const addresses = ports.map((port) => `ws://127.0.0.1:${port}`);
const nodes = ports.map((port) => {
  const flags = ["--port", `${port}`, "--partitions", "16", "--min-nodes", "2", "--accept-deploys"];
  const cluster = { LATTICEWORK_SECRET: clusterSecret, LATTICEWORK_JOIN: addresses.join(",") };
  return new CliProcess(["start", "site.ts", ...flags], { cwd, env: { ...env, ...cluster } });
});
after(async () => {
  for (const node of nodes) node.signal("SIGKILL");
  await Promise.all(nodes.map(({ ended }) => ended));
  rmSync(cwd, { recursive: true, force: true });
});
for (const node of nodes) await node.said(/cluster "default"/);
for (const origin of origins) {
  await until("every node leads and has its copies", patienceMs, async () => {
    const headers = { authorization: `Bearer ${operatorToken}` };
    const status = (await (
      await fetch(`${origin}/admin/status`, { headers })
    ).json()) as NodeStatus;
    return status.primaries.length > 0 && status.copies === 16;
  });
}
let requestCount = 0;

/** Copies the example into a project of its own, as a user would. */
function copyExample(): string {
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-realworld-"));
  cpSync(path.join(repositoryRoot, "examples/realworld"), folder, { recursive: true });
  writeFileSync(path.join(folder, "package.json"), '{ "type": "module" }');
  const modules = path.join(folder, "node_modules");
  mkdirSync(modules);
  symlinkSync(repositoryRoot, path.join(modules, "latticework"));
  for (const name of ["hono", "zod"])
    symlinkSync(path.join(repositoryRoot, "node_modules", name), path.join(modules, name));
  return folder;
}

/** Makes a new version of the copy, whose `/api/version` answers with this name. */
function writeVersion(name: string): void {
  const source = readFileSync(path.join(repositoryRoot, "examples/realworld/api.ts"), "utf8");
  const added = `api.get("/version", (c) => c.text("${name}"));\n  return api;`;
  writeFileSync(path.join(cwd, "api.ts"), source.replace("return api;", added));
}

const versionAt = async (origin: string) => (await fetch(`${origin}/api/version`)).text();

/** Runs a command with a token, and without the secrets of the nodes. */
const command = (token: string, ...words: string[]) =>
  runCli([...words, "--node", addresses[0]!], { cwd, env: { LATTICEWORK_TOKEN: token } });

const withToken = (token: string) => async (method: string, route: string, input?: object) => {
  const headers = { authorization: `Token ${token}` };
  const response = await fetch(`${origins[requestCount++ % origins.length]!}/api${route}`, {
    method,
    headers,
    body: JSON.stringify(input),
  });
  return { status: response.status, ...(JSON.parse((await response.text()) || "{}") as Answer) };
};
const visitor = withToken("");

async function register(username: string): Promise<string> {
  const user = { username, email: `${username}@a.org`, password: "a long password" };
  return (await visitor("POST", "/users", { user })).user.token;
}

const member = async (username: string) => withToken(await register(username));

/** Hashing a password is slow, so this user has only a name. */
async function guest(username: string) {
  const send = withToken(issueToken(secret, username));
  await send("PUT", "/user", { user: { username } });
  return send;
}

async function publish(author: typeof visitor, title: string, tagList: string[] = []) {
  const article = { title, description: "about", body: "text", tagList };
  return `/articles/${(await author("POST", "/articles", { article })).article.slug}`;
}

test("only the right password gives a token, and only a signed, unexpired token counts", async () => {
  const user = { username: "ann", email: "Ann@example.org", password: "a long password" };
  assert.equal((await visitor("POST", "/users", { user })).status, 201);
  const wrong = { user: { ...user, password: "another" } };
  assert.equal((await visitor("POST", "/users/login", wrong)).status, 401);
  const { token } = (await visitor("POST", "/users/login", { user })).user;
  const shown = { username: "ann", email: "ann@example.org", bio: null, image: null, token };
  assert.deepEqual((await withToken(token)("GET", "/user")).user, shown);

  const key = Buffer.from(secret);
  const { payload, protectedHeader } = await jwtVerify(token, key);
  const expired = new SignJWT({ ...payload, exp: 1 }).setProtectedHeader(protectedHeader);
  const unsigned = new UnsecuredJWT(payload).encode();
  for (const bad of ["", unsigned, issueToken("other", payload.sub!), await expired.sign(key)])
    assert.equal((await withToken(bad)("GET", "/user")).status, 401);
});

test("a name is taken until its user chooses another", async () => {
  const [bob, cy] = [await member("bob"), await member("cy")];
  assert.equal((await cy("PUT", "/user", { user: { username: "bob" } })).status, 409);
  await bob("PUT", "/user", { user: { username: "robert" } });
  assert.equal((await cy("PUT", "/user", { user: { username: "bob" } })).status, 200);
  assert.equal((await visitor("GET", "/profiles/cy")).status, 404);
});

test("lists follow tags, authors, favorites and edits, which only authors may make", async () => {
  const [di, ed] = [await member("di"), await member("ed")];
  const titles = async (query: string) =>
    (await ed("GET", `/articles${query}`)).articles.map(({ title }) => title).sort();
  const tea = await publish(di, "tee", ["hot", "drink"]);
  await publish(ed, "soup", ["hot"]);
  assert.deepEqual(await titles("/feed"), []);
  await ed("POST", "/profiles/di/follow");
  await ed("POST", `${tea}/favorite`);
  await di("PUT", tea, { article: { title: "tea" } });
  await di("POST", `${tea}/comments`, { comment: { body: "mine" } });
  assert.equal((await ed("PUT", tea, { article: { title: "coffee" } })).status, 403);
  for (const route of [tea, `${tea}/comments/1`])
    assert.equal((await ed("DELETE", route)).status, 403);
  assert.deepEqual(await titles("?tag=hot"), ["soup", "tea"]);
  for (const query of ["/feed", "?tag=drink", "?author=di", "?favorited=ed&tag=hot"])
    assert.deepEqual(await titles(query), ["tea"]);
  assert.deepEqual(await titles("?author=nobody"), []);
});

test("an article outgrows one transaction and one result, and is retagged and deleted whole", async () => {
  const flo = await member("flo");
  const route = await publish(flo, "popular");
  const count = 2 * limit + 1;
  for (let n = 0; n < count; n++) {
    const fan = await guest(`fan${n}`);
    await fan("POST", `${route}/favorite`);
    await fan("POST", `${route}/comments`, { comment: { body: "茶".repeat(5_000) } });
  }
  assert.equal((await visitor("GET", `${route}/comments`)).comments.length, count);
  const favoriteCount = async (n: number) =>
    (await visitor("GET", `/articles?favorited=fan${n}&tag=new`)).articlesCount;
  await flo("PUT", route, { article: { tagList: ["new"] } });
  for (let n = 0; n < count; n++) assert.equal(await favoriteCount(n), 1);
  assert.equal((await flo("DELETE", route)).status, 204);
  assert.equal((await flo("POST", `${route}/favorite`)).status, 404);
  for (let n = 0; n < count; n++) assert.equal(await favoriteCount(n), 0);
});

test("every node shows each edit in its lists at once", async () => {
  const gil = await member("gil");
  const routes: string[] = [];
  for (let n = 0; n < 20; n++) routes.push(await publish(gil, "draft", ["edited"]));
  const titles = new Map(routes.map((route) => [route, "draft"]));
  for (const [at, route] of routes.entries()) {
    const title = `edit ${at}`;
    await gil("PUT", route, { article: { title } });
    titles.set(route, title);
    for (const _ of nodes) {
      const { articles } = await gil("GET", "/articles?tag=edited");
      assert.deepEqual(new Map(articles.map((it) => [`/articles/${it.slug}`, it.title])), titles);
    }
  }
});

test("nobody reaches the functions past the API, and only the operator may deploy", async () => {
  const token = await register("hal");
  for (const [bearer, status] of [
    ["", 401],
    [token, 401],
    [operatorToken, 403],
  ] as const) {
    const headers = {
      "content-type": "application/json",
      ...(bearer && { authorization: `Bearer ${bearer}` }),
    };
    const url = `${origins[0]!}/fn/user/hal`;
    assert.equal((await fetch(`${url}/account`, { headers })).status, status);
    assert.equal(
      (await fetch(`${url}/save`, { method: "POST", headers, body: "{}" })).status,
      status,
    );
  }
  assert.notEqual((await command(token, "deploy", "site.ts")).how, 0);
});

test("a page of another site may use the API", async () => {
  const headers = { origin: "https://example.org" };
  const response = await fetch(`${origins[0]!}/api/tags`, { headers });
  assert.deepEqual(
    [response.status, response.headers.get("access-control-allow-origin")],
    [200, "*"],
  );
});

test("a deploy fails no request, and keeps the data and the logins", async () => {
  const [ida, jo] = [await member("ida"), await member("jo")];
  await jo("POST", "/profiles/ida/follow");
  let articleCount = 0;
  async function visit() {
    const route = await publish(ida, "news", ["deployed"]);
    articleCount += 1;
    assert.equal((await jo("POST", `${route}/favorite`)).status, 200);
    assert.equal((await ida("PUT", route, { article: { title: "old news" } })).status, 200);
    for (const query of ["/feed", "?tag=deployed", "?favorited=jo"])
      assert.equal((await jo("GET", `/articles${query}`)).articlesCount, articleCount);
  }
  await visit();
  writeVersion("deployed");
  const progress = { isOver: false };
  const deploy = command(operatorToken, "deploy", "site.ts", "--trial", "1s");
  void deploy.finally(() => (progress.isOver = true));
  while (!progress.isOver) await visit();
  const { how, stdout, stderr } = await deploy;
  assert.equal(how, 0, stdout + stderr);
  for (const origin of origins) assert.equal(await versionAt(origin), "deployed");
  await visit();
});

test("under dev, a login outlasts a reload", async (t) => {
  const [port] = await pickPorts(1);
  const dev = new CliProcess(["dev", "site.ts", "--nodes", "1", "--port", `${port}`], { cwd, env });
  t.after(() => (dev.signal("SIGTERM"), dev.ended));
  await dev.said(/ws:\S+ +pid/);
  const origin = `http://127.0.0.1:${port}`;
  const user = { username: "kim", email: "kim@a.org", password: "a long password" };
  const created = await fetch(`${origin}/api/users`, {
    method: "POST",
    body: JSON.stringify({ user }),
  });
  const headers = { authorization: `Token ${((await created.json()) as Answer).user.token}` };
  writeVersion("reloaded");
  await until("dev has reloaded", patienceMs, async () => (await versionAt(origin)) === "reloaded");
  assert.equal((await fetch(`${origin}/api/user`, { headers })).status, 200);
  assert.equal((await fetch(`${origin}/fn/user/kim/account`)).status, 401);
});

test("a node does not start without its secrets", async () => {
  for (const name of Object.keys(env)) {
    const words = ["start", "site.ts", "--in-memory", "--port", "0"];
    const { how, stderr } = await runCli(words, { cwd, env: { ...env, [name]: "" } });
    assert.notEqual(how, 0);
    assert.match(stderr, new RegExp(`set ${name}`));
  }
});

test("a retryable error gives 503, without its details", async () => {
  const store = { tags: () => Promise.reject(new LatticeError("unavailable", "node-b is away")) };
  const response = await createApi(secret).request("/api/tags", {}, { store });
  assert.equal(response.status, 503);
  assert.doesNotMatch(await response.text(), /node-b/);
});
