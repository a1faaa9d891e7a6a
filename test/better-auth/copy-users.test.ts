/** The manual's program with rows that refer to each other. `beside-postgres` runs it on a real database. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { BetterAuthOptions } from "better-auth";
import { memoryAdapter } from "better-auth/adapters/memory";
import { latticeworkAdapter } from "latticework/better-auth";
import { loadCopyUsers } from "./manual.ts";
import { open, type Untyped } from "./open.ts";

const to = (model: string, required: boolean, field = "id") =>
  ({ type: "string", required, references: { model, field } }) as const;
const at = new Date(0);
const user = ["a", "b", "c", "d"].map((id, place) => ({
  id,
  name: id,
  email: `${id}@a`,
  emailVerified: true,
  image: null,
  createdAt: at,
  updatedAt: at,
  invitedBy: ["b", "a", "c", null][place],
  mentor: ["d@a", "c@a", "b@a", "d@a"][place],
  home: place === 0 ? "club" : null,
}));
const rows = { user, badge: [{ id: "badge", club: "club" }], club: [{ id: "club", owner: "d" }] };
const options: BetterAuthOptions = {
  baseURL: "http://127.0.0.1",
  secret: "a secret of at least thirty-two characters",
  logger: { disabled: true },
  database: memoryAdapter({
    ...rows,
    clubs: rows.club,
    session: [],
    account: [],
    verification: [],
  }),
  user: {
    additionalFields: {
      invitedBy: to("user", false),
      mentor: to("user", true, "email"),
      home: to("club", false),
    },
  },
  plugins: [
    {
      id: "clubs",
      schema: {
        badge: { fields: { club: to("clubs", true) } },
        club: { modelName: "clubs", fields: { owner: to("user", true) } },
      },
    },
  ],
};

for (const commitCount of [2, 5, 8, Infinity]) {
  const when = commitCount === Infinity ? "in one run" : `after a stop at write ${commitCount}`;
  test(`rows that refer to each other and to themselves arrive unchanged ${when}`, async (t) => {
    const [{ cluster }, copyUsers] = [await open(t), await loadCopyUsers()];
    let leftCount = commitCount;
    function get(name: "authStore", key: string) {
      const store = cluster.client.get(name, key) as unknown as Untyped;
      const commit = (all: unknown) =>
        leftCount-- > 0 ? store["commit"]!(all) : Promise.reject(new Error("interrupted"));
      return { commit, find: (search: unknown) => store["find"]!(search) };
    }
    if (commitCount < Infinity) await assert.rejects(copyUsers(options, { get }), /interrupted/);
    await copyUsers(options, cluster.client);
    const adapter = latticeworkAdapter(cluster.client)(options);
    const sortBy = { field: "id", direction: "asc" } as const;
    for (const [model, expected] of Object.entries(rows))
      assert.deepEqual(await adapter.findMany({ model, sortBy }), expected);
  });
}
