/** Better Auth's own suites for adapters, over HTTP on three nodes. They need Vitest, which `suites.system.test.ts` starts. */
import { randomBytes } from "node:crypto";
import * as suites from "@better-auth/test-utils/adapter";
import { authFunctions, authServer, latticeworkAdapter } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";

const secret = randomBytes(32).toString("base64");
const nodes: Node<typeof authFunctions>[] = [];
while (nodes.length < 3) {
  const node = await startNode({
    functions: authFunctions,
    auth: ({ token }) => (token === "server" ? authServer : undefined),
    secret,
    listen: { port: 0 },
    join: nodes.map(({ address }) => address),
    partitions: 16,
    logger: "error",
  });
  nodes.push(node);
}
const addresses = nodes.map(({ address }) => address);
const client = httpClient({ nodes: addresses, auth: "server" });

const { execute } = await suites.testAdapter({
  adapter: () => latticeworkAdapter(client),
  runMigrations: () => undefined,
  // The suite for numeric ids is left out, because a cluster has no counter for them.
  tests: [
    suites.normalTestSuite(),
    suites.authFlowTestSuite(),
    suites.caseInsensitiveTestSuite(),
    suites.transactionsTestSuite(),
    suites.uuidTestSuite(),
    suites.joinsTestSuite(),
  ],
  async onFinish() {
    for (const node of nodes) await node.leave();
  },
});
execute();
