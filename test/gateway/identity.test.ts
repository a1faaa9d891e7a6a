/** Who may do what by HTTP. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { startNode, type Principal } from "../../src/entry/node.ts";
import { userGrants, userNamed } from "../support/user.ts";

const room = defineFunction({
  watchState: true,
  state: { votes: crdt.counter() },
  handlers: { whoAmI: (ctx) => ctx.caller.principal ?? "nobody" },
  queries: { count: (ctx) => ctx.state.votes.value },
});
const functions = { room };

const principals: Readonly<Record<string, Principal>> = {
  ann: userNamed("ann"),
  reader: { id: "reader", grants: [{ may: ["query", "watch"], keys: { prefix: "public" } }] },
  operator: { id: "operator", grants: [{ may: ["observe", "operate"] }] },
};

const options = { functions, listen: { port: 0 }, logger: "silent" } as const;
const node = await startNode({
  ...options,
  auth: ({ token, headers }) => {
    if (token === "short") return { id: "short", grants: userGrants, expiresAt: Date.now() + 300 };
    if (token === "auditor") return { id: "auditor", grants: [{ may: "observe" }] };
    return principals[token ?? String(headers["cookie"])];
  },
});
after(() => node.leave());
const origin = node.address.replace("ws:", "http:");

/** What each of them is answered. */
async function statusesFor(method: string, path: string): Promise<Record<string, number>> {
  const statuses: Record<string, number> = {};
  for (const token of ["", ...Object.keys(principals)]) {
    const headers = { authorization: `Bearer ${token}`, accept: "text/event-stream" };
    const answer = await fetch(`${origin}${path}`, { method, headers });
    statuses[token || "nobody"] = answer.status;
    await answer.body?.cancel();
  }
  return statuses;
}

test("everybody may ask for health, and others do what they are granted", async () => {
  const cases: readonly [string, string, readonly [number, number, number, number]][] = [
    ["GET", "/healthz/ready", [200, 200, 200, 200]],
    ["POST", "/fn/room/public/whoAmI", [401, 200, 403, 403]],
    ["POST", "/fn/room/public/count", [401, 200, 200, 403]],
    ["POST", "/fn/room/private/count", [401, 200, 403, 403]],
    ["GET", "/fn/room/public", [401, 200, 200, 200]],
    ["GET", "/fn/room/private/count", [401, 200, 403, 403]],
    ["GET", "/metrics", [401, 403, 403, 200]],
    ["GET", "/openapi.json", [401, 403, 403, 200]],
    ["GET", "/admin/status", [401, 403, 403, 200]],
    ["POST", "/admin/forget/nobody", [401, 403, 403, 404]],
  ];
  for (const [method, path, [nobody, ann, reader, operator]] of cases) {
    const statuses = await statusesFor(method, path);
    assert.deepEqual(statuses, { nobody, ann, reader, operator }, `${method} ${path}`);
  }
});

test("a handler sees who calls it, by token or by cookie", async () => {
  for (const headers of [{ authorization: "Bearer ann" }, { cookie: "ann" }]) {
    const path = "/fn/room/public/whoAmI";
    const answer = await fetch(`${origin}${path}`, { method: "POST", headers });
    assert.equal(await answer.json(), "ann");
    const passedOn = new Request(`http://app.example${path}`, { method: "POST", headers });
    assert.equal(await (await node.fetch(passedOn)).json(), "ann");
  }
});

test("whoever follows something is cut off when his credentials expire", async () => {
  const headers = { authorization: "Bearer short", accept: "text/event-stream" };
  const answer = await fetch(`${origin}/fn/room/public`, { headers });
  assert.match(await answer.text(), /event: problem\ndata: .*"code":"unauthenticated"/);
});

test("an application that knows nobody passes on calls, but nothing that steers the cluster", async () => {
  await using open = await startNode(options);
  const ask = async (method: string, path: string): Promise<number> =>
    (await open.fetch(new Request(`http://app.example${path}`, { method }))).status;
  assert.equal(await ask("POST", "/fn/room/public/whoAmI"), 200);
  assert.equal(await ask("POST", "/admin/drain"), 403);
  assert.equal(await ask("GET", "/metrics"), 403);
});

test("the refusal to read a state names its function", async () => {
  for (const path of ["/fn/room/private", "/admin/copies/room/private"]) {
    const answer = await fetch(`${origin}${path}`, {
      headers: { authorization: "Bearer auditor" },
    });
    assert.deepEqual(
      [answer.status, ((await answer.json()) as { function: string }).function],
      [403, "room"],
    );
  }
});
