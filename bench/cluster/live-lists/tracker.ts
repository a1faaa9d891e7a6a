/** An issue tracker in which each team has one list of each kind. Only those of team 0 change. */
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { connect, type Client } from "../../../src/entry/client.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { startNode } from "../../lib/start-node.ts";
import type { Caller, Subject } from "../../lib/subject.ts";
import { settled } from "../latticework.ts";

/** A list is a watched `find`, or a query that checks membership, searches and adds names. */
export const listKinds = ["find", "query"] as const;
type Kind = (typeof listKinds)[number];
type Tracker = Client<typeof functions>;

const nodeCount = 3;
const clientCount = 4;
const userCount = 10;
const newestFirst = { order: "changed", descending: true, limit: 20 } as const;
/** The two lists of a team show different issues, so that a write touches only one. */
const statusOf = { find: "open", query: "closed" };
const blank = { team: "", status: "", author: "", changed: 0 };

const user = defineFunction({
  state: { name: crdt.register("") },
  handlers: { rename: ({ state }, name: string) => state.name.set(name) },
  queries: { fullName: ({ state }) => state.name.value },
});

const team = defineFunction({
  state: { members: crdt.set<string>() },
  handlers: { admit: ({ state }, id: string) => state.members.add(id) },
  queries: { hasMember: ({ state }, id: string) => state.members.has(id) },
});

const issue = defineFunction({
  state: { fields: crdt.register(blank) },
  index: {
    team: ({ fields }) => fields.value.team,
    status: ({ fields }) => fields.value.status,
    author: ({ fields }) => fields.value.author,
    changed: ({ fields }) => fields.value.changed,
  },
  handlers: { save: ({ state }, fields: typeof blank) => state.fields.set(fields) },
});

const board = defineFunction({
  handlers: {},
  queries: {
    async issues(ctx, viewer: string) {
      if (!(await ctx.get(team, ctx.key).hasMember(viewer))) throw new Error("not a member");
      const where = { status: statusOf.query, team: ctx.key };
      const { items } = await ctx.find(issue, where, newestFirst).page();
      const authors = items.map(({ values }) => values.author);
      const names = await ctx.queryMany(user, authors, "fullName");
      return items.map((item, at) => ({ ...item, name: names[at]! }));
    },
  },
});

const functions = { user, team, issue, board };

export const tracker: Subject = {
  async serve(join) {
    const node = await startNode({ functions, join, listen: { port: 0 }, logger: "error" });
    if (join.length === nodeCount - 1) await settled(node, nodeCount);
    return node.address;
  },
  async connect(nodes) {
    const clients = await Promise.all(
      Array.from({ length: clientCount }, () => connect<typeof functions>({ nodes })),
    );
    const first = clients[0]!;
    await eachIndex(0, userCount, (at) => first.get("user", `u${at}`).rename(`User ${at}`));
    await fill(first, "0", newestFirst.limit);
    let teamCount = 1;
    const addTeam = async (staysOpen: boolean): Promise<void> => {
      const [client, key] = [clients[teamCount % clientCount]!, String(teamCount++)];
      await fill(client, key, 1);
      for (const kind of listKinds) {
        const list = await open(client, key, kind);
        if (!staysOpen) await list.return?.();
      }
    };
    const callers: Record<string, Caller> = {
      find: await writerTo(first, "find"),
      query: await writerTo(first, "query"),
      open: { call: () => addTeam(true) },
      visit: { call: () => addTeam(false) },
    };
    return { ...callers["find"]!, of: (operation) => callers[operation]! };
  },
};

/** A call moves the last issue of a list to its top, and is over when the list shows that. */
async function writerTo(client: Tracker, kind: Kind): Promise<Caller> {
  const list = await open(client, "0", kind);
  let changed = newestFirst.limit;
  return {
    async call() {
      await save(client, "0", kind, ++changed);
      for (let shown; shown !== changed;) {
        const next = await list.next();
        if (next.done === true) throw new Error(`the watched ${kind} has ended`);
        shown = next.value[0]!.values.changed;
      }
    },
  };
}

async function open(client: Tracker, key: string, kind: Kind) {
  const watch: AsyncIterable<readonly { readonly values: typeof blank }[]> =
    kind === "find"
      ? client.find("issue", { status: statusOf.find, team: key }, newestFirst).watch()
      : client.get("board", key).watch("issues", "u0");
  const list = watch[Symbol.asyncIterator]();
  await list.next();
  return list;
}

async function fill(client: Tracker, key: string, issueCount: number): Promise<void> {
  await client.get("team", key).admit("u0");
  for (const kind of listKinds) await eachIndex(0, issueCount, (at) => save(client, key, kind, at));
}

function save(client: Tracker, key: string, kind: Kind, changed: number): Promise<unknown> {
  const fields = { team: key, status: statusOf[kind], author: `u${changed % userCount}`, changed };
  return client.get("issue", `${key}-${kind}-${changed % newestFirst.limit}`).save(fields);
}
