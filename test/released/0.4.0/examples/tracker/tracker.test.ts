/** `npm test`: real sign-in and real grants, on three simulated nodes in this process. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, test } from "node:test";
import { createTestCluster } from "latticework/testing";

// The secrets must be set before the functions are loaded.
Object.assign(process.env, { TOKEN_SECRET: randomUUID(), OPERATOR_TOKEN: randomUUID() });
const { functions, auth } = await import("./functions.ts");

const cluster = await createTestCluster({ functions, auth });
const password = "a long password";
const denied = { code: "permission_denied" };
const guest = await cluster.connect({ auth: "guest" });
const session = guest.get("session", "new");
const ann = await signUp("ann", "Ann");
const bob = await signUp("bob", "Bob");
after(() => cluster[Symbol.asyncDispose]());

async function signUp(username: string, name: string) {
  const { token } = await session.signUp({ username, name, password });
  return cluster.connect({ auth: token });
}

/** Ann creates a team with one issue. Returns her handle of the team, and Bob's. */
async function createTeam(key: string) {
  const asAnn = ann.get("team", key);
  await asAnn.create({ name: "Website" });
  await asAnn.addIssue({ title: "Fix the logo" });
  return { asAnn, asBob: bob.get("team", key) };
}

test("a member's list follows issues and names, and ends when the member is removed", async () => {
  const { asAnn, asBob } = await createTeam("{live}");
  await asAnn.addMember({ username: "bob" });
  const lists = asBob.watch("issues", { status: "open" })[Symbol.asyncIterator]();
  async function nextList() {
    const next = await lists.next();
    assert.ok(!next.done);
    return next.value.items.map(({ author, title }) => `${author.name}: ${title}`);
  }

  assert.deepEqual(await nextList(), ["Ann: Fix the logo"]);
  await ann.get("user", "ann").rename({ name: "Ann Lee" });
  assert.deepEqual(await nextList(), ["Ann Lee: Fix the logo"]);
  await asAnn.setStatus({ number: 1, status: "done" });
  assert.deepEqual(await nextList(), []);
  await asAnn.removeMember({ username: "bob" });
  await assert.rejects(nextList(), denied);
});

test("every operation of a team refuses those who are not members", async () => {
  const { asBob } = await createTeam("{private}");
  const input = { username: "bob", title: "Hi", text: "Hi", number: 1, status: "done" };
  const operations = { ...functions.team.handlers, ...functions.team.queries };
  for (const name of Object.keys(operations) as (keyof typeof operations)[]) {
    if (name !== "create") await assert.rejects(asBob[name](input as never), denied, name);
  }
  await assert.rejects(asBob.create({ name: "Mine" }), { code: "already_exists" });
});

test("there is no way around a team's check", async () => {
  const { asBob } = await createTeam("{hidden}");
  await assert.rejects(asBob.watch()[Symbol.asyncIterator]().next(), denied);
  await assert.rejects(async () => bob.find("issue", {}).page(), denied);
  await assert.rejects(bob.get("team", "{hid").create({ name: "Prefix" }), /The key must be/);
  await assert.rejects(bob.get("home", "ann").overview(), denied);
  await assert.rejects(bob.get("user", "bobby").rename({ name: "Bob" }), denied);
  await assert.rejects(guest.get("team", "{new}").create({ name: "Guests" }), denied);
});

test("a member may leave, but only the owner decides about others", async () => {
  const { asAnn, asBob } = await createTeam("{owned}");
  await asAnn.addMember({ username: "bob" });
  await assert.rejects(asBob.addMember({ username: "cat" }), denied);
  await assert.rejects(asBob.removeMember({ username: "cat" }), denied);
  await asBob.removeMember({ username: "bob" });
  await assert.rejects(asBob.about(), denied);
});

test("only the right password opens an account, and guessing is slowed down", async () => {
  await assert.rejects(signUp("ANN", "Another Ann"), /taken/);
  for (let count = 0; count < 10; count++) {
    await assert.rejects(session.signIn({ username: "ann", password: "a wrong guess" }), /wrong/);
  }
  await assert.rejects(session.signIn({ username: "ann", password }), /Too many/);
  await cluster.skip(5 * 60_000);
  const { token } = await session.signIn({ username: "ann", password });
  await cluster.connect({ auth: token });
});
