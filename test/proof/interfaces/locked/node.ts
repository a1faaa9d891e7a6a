/** The node of `locked`: it has a secret, knows its clients, and tells its memory when asked. */
import { crdt, defineFunction } from "../../../../src/entry/main.ts";
import { startNode, type Credentials, type Principal } from "../../../../src/entry/node.ts";
import { LoadMeter } from "../../../../scripts/cluster/reports/load-report.ts";
import { userGrants } from "../../../support/user.ts";

export interface LockedNodeReport {
  readonly address?: string;
  readonly liveBytes?: number;
}

const poll = defineFunction({
  watchState: true,
  state: { votes: crdt.counter() },
  handlers: {
    vote(ctx) {
      ctx.state.votes.add(1);
      return ctx.state.votes.value;
    },
  },
  queries: { votes: (ctx) => ctx.state.votes.value },
});
const ledger = defineFunction({
  state: { sum: crdt.counter() },
  handlers: { vote: (ctx) => ctx.state.sum.value },
});
export const functions = { poll, ledger };

const [secret, isOpen] = process.argv.slice(2);

/** The control admits everybody. */
function auth({ token }: Credentials): Principal | undefined {
  if (token === "voter" || isOpen === "open") {
    return { id: "voter", grants: isOpen === "open" ? userGrants : [pollOnly] };
  }
  return token === "expired" ? { id: "late", grants: userGrants, expiresAt: 1 } : undefined;
}

const pollOnly = { may: ["call", "query", "watch"], functions: "poll" } as const;

if (secret !== undefined) {
  const node = await startNode({
    functions,
    auth,
    secret,
    listen: { port: 0 },
    logger: "silent",
  });
  const tell = (report: LockedNodeReport): void => void process.send?.(report);
  const meter = new LoadMeter();
  process.on("message", () => tell({ liveBytes: meter.take().liveBytes }));
  process.on("disconnect", () => {
    process.exit(0);
  });
  tell({ address: node.address });
}
