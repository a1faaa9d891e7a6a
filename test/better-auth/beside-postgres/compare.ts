/**
 * Drives Better Auth on a real PostgreSQL and on three nodes, with and without its joins, and compares
 * all answers: `node --import tsx test/better-auth/beside-postgres/compare.ts`.
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { betterAuth, type BetterAuthOptions } from "better-auth";
import { getAuthTables } from "better-auth/db";
import { getMigrations } from "better-auth/db/migration";
import { authFunctions, authServer, latticeworkAdapter } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";
import { addressOf, connectPostgres, startPostgres } from "../../../bench/peers/postgres-server.ts";
import { loadCopyUsers } from "../manual.ts";
import { differences, runSteps } from "./steps.ts";
import { clusterSecret } from "../../support/user.ts";

const postgres = await startPostgres();

/** Also returns the options of the site with the most tables. */
async function onPostgres(joins: boolean) {
  const name = joins ? "joined" : "plain";
  // The nodes sort names as people do, and not by their bytes.
  await postgres.query(
    `create database ${name} template template0 locale_provider icu icu_locale 'en'`,
  );
  const database = connectPostgres(`${addressOf(postgres)}/${name}`);
  let fullest: BetterAuthOptions = {};
  const answers = await runSteps(joins, async (options: BetterAuthOptions) => {
    if (options.plugins) fullest = { ...options, database };
    await (await getMigrations({ ...options, database })).runMigrations();
    return database;
  });
  return [answers, fullest] as const;
}

async function startNodes() {
  const nodes: Node<typeof authFunctions>[] = [];
  while (nodes.length < 3) {
    const [join, auth] = [nodes.map(({ address }) => address), () => authServer];
    const place = { listen: { port: 0 }, join, secret: clusterSecret, partitions: 16 };
    nodes.push(await startNode({ functions: authFunctions, auth, logger: "error", ...place }));
  }
  return httpClient({ nodes: nodes.map(({ address }) => address) });
}

/** Runs the manual's program twice, as after an interruption. All tables must then be equal. */
async function checkCopy(options: BetterAuthOptions): Promise<void> {
  const copyUsers = await loadCopyUsers();
  const client = await startNodes();
  for (const _ of [1, 2]) await copyUsers(options, client);
  const adapters = [
    (await betterAuth(options).$context).adapter,
    latticeworkAdapter(client)(options),
  ];
  let rowCount = 0;
  for (const model of Object.keys(getAuthTables(options)).filter((name) => name !== "note")) {
    const sortBy = { field: "id", direction: "asc" } as const;
    const [theirs, ours] = await Promise.all(
      adapters.map((one) => one.findMany({ model, sortBy })),
    );
    assert.deepEqual(ours, theirs);
    rowCount += ours!.length;
  }
  console.log(`the manual's program has copied ${rowCount} rows`);
}

let faultCount = 0;
for (const joins of [false, true]) {
  const [[theirs, options], client] = [await onPostgres(joins), await startNodes()];
  const ours = await runSteps(joins, () => Promise.resolve(latticeworkAdapter(client)));
  if (joins) await checkCopy(options);
  let equalCount = 0;
  for (const [step, expected] of theirs) {
    const [isEqual, reason] = [isDeepStrictEqual(ours.get(step), expected), differences[step]];
    if (isEqual) equalCount += 1;
    if (isEqual === (reason === undefined)) continue;
    faultCount += 1;
    console.log(`${step}\n  PostgreSQL ${JSON.stringify(expected)}`);
    console.log(isEqual ? "  the same" : `  nodes      ${JSON.stringify(ours.get(step))}`);
  }
  console.log(
    `${joins ? "with" : "without"} joins, ${equalCount} of ${theirs.size} answers are equal`,
  );
}
for (const [step, reason] of Object.entries(differences))
  console.log(`differs: ${step}: ${reason}`);
process.exit(faultCount === 0 ? 0 : 1);
