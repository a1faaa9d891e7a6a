/**
 * Writes Better Auth's rows as a data folder, a bucket, a backup and an export:
 * `node --import tsx test/node/data-folders/better-auth/write.ts 0.10.0`. A sample that a release wrote is never
 * written again.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { runCli } from "../../../cli/cli-process.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { adapterWithPlans, plan } from "./plan.ts";
import { ann, authOn, nodeOptions, type Visit } from "./site.ts";

const folder = path.join(import.meta.dirname, process.argv[2]!);
assert.ok(!existsSync(folder), `${folder} exists: name the next release`);
const inside = (name: string): string => path.join(folder, name);

const [port = 0] = await pickPorts(1);
const node = await startNode({
  ...nodeOptions,
  dataDir: inside("data-folder"),
  bucket: pathToFileURL(inside("bucket")).href,
  listen: { port },
  // Nobody listens at this address, so a node that opens the sample finds no member.
  advertise: "ws://127.0.0.1:1",
});
let resetToken = "";
const { api } = authOn(node, (token) => (resetToken = token));
const { headers, response } = await api.signUpEmail({ body: ann, returnHeaders: true });
await api.requestPasswordReset({ body: { email: ann.email } });
const where = [{ field: "id", value: response.user.id }];
await adapterWithPlans(node).update({ model: "user", where, update: { plan } });
const [cookie = ""] = headers.getSetCookie()[0]!.split(";");

for (const words of [
  ["backup", inside("backup")],
  ["export", inside("exported.ndjson")],
]) {
  const { how, stderr } = await runCli(["state", ...words, "--node", `ws://127.0.0.1:${port}`]);
  assert.equal(how, 0, stderr);
}
await node.leave();
for (const name of ["bucket/.staging~", "data-folder/lock"])
  rmSync(inside(name), { recursive: true, force: true });
const visit: Visit = { endedAt: Date.now(), userId: response.user.id, cookie, resetToken };
writeFileSync(inside("visit.json"), `${JSON.stringify(visit, undefined, 2)}\n`);
