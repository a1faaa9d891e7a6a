/**
 * An application as people write them: Express with a login, a page, and a node attached to its
 * server. Who has its cookie is known to the cluster too.
 */
import { createServer } from "node:http";
import express from "express";
import { crdt, defineFunction } from "../../../../src/entry/main.ts";
import { startNode, type Credentials, type Principal } from "../../../../src/entry/node.ts";
import { userNamed } from "../../../support/user.ts";

const room = defineFunction({
  state: { people: crdt.set<string>(), votes: crdt.map(crdt.register("")) },
  handlers: {
    join(ctx) {
      ctx.state.people.add(ctx.caller.principal ?? "a stranger");
    },
    vote(ctx, choice: string) {
      ctx.state.votes.at(ctx.caller.principal ?? "a stranger").set(choice);
    },
  },
  queries: {
    people: (ctx) => [...ctx.state.people.values()].sort(),
    tally(ctx) {
      const tally: Record<string, number> = {};
      for (const choice of ctx.state.votes.values()) tally[choice] = (tally[choice] ?? 0) + 1;
      return tally;
    },
  },
});

const functions = { room };
export type ApplicationFunctions = typeof functions;

const [scripts = "", port, isOpen] = process.argv.slice(2);

function auth({ headers }: Credentials): Principal | undefined {
  const name = /(?:^|; )user=(\w+)/.exec(String(headers["cookie"]))?.[1];
  if (name === undefined) return isOpen === "open" ? userNamed("anybody") : undefined;
  return userNamed(name);
}

if (port !== undefined) {
  const app = express();
  app.get("/login/:name", ({ params }, response) => {
    response.cookie("user", params.name, { httpOnly: true, sameSite: "lax" }).redirect("/");
  });
  app.get("/", (_, response) => {
    response.send('<!doctype html><script type="module" src="/page.js"></script>');
  });
  app.use(express.static(scripts));
  const server = createServer(app);
  const node = await startNode({ functions, auth, listen: { port: 0 }, logger: "silent" });
  node.attach(server);
  server.listen(Number(port), () => process.send?.("ready"));
  process.on("disconnect", () => {
    process.exit(0);
  });
}
