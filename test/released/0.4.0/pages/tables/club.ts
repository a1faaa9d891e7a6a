// club.ts
import { crdt, defineFunction } from "latticework";

export const club = defineFunction({
  version: 2,
  state: {
    roles: crdt.map<string>(), // version 1
    posts: crdt.list<string>(), // version 1
    roleRows: crdt.table<string>(),
    postRows: crdt.table<string>(),
    copiedRoles: crdt.table<string>(),
    copiedPostCount: crdt.register(0),
  },
  migrate({ roles, posts, roleRows, postRows, copiedRoles, copiedPostCount }) {
    for (const [name, role] of roles.entries()) {
      if (copiedRoles.get(name) === role) continue;
      roleRows.set(name, role);
      copiedRoles.set(name, role);
    }
    // Time 0 puts the old posts before all new ones.
    const from = copiedPostCount.value;
    for (const [index, post] of posts.toArray().entries())
      if (index >= from) postRows.set([0, index], post);
    copiedPostCount.set(posts.length);
  },
  handlers: {
    post: (ctx, text: string) => ctx.state.postRows.set([ctx.now(), ctx.random()], text),
    clear({ state }) {
      state.roleRows.clear();
      state.postRows.clear();
    },
  },
  queries: {
    role: (ctx, name: string) => ctx.state.roleRows.get(name),
    newest: (ctx) => ctx.state.postRows.range({ descending: true }).map(([, text]) => text),
  },
});
