/** `npm run dev`: runs three nodes, and serves the page once they are ready. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { parseEnv } from "node:util";
import { createServer } from "vite";

const nodeCount = 3;

const env = parseEnv(existsSync(".env") ? readFileSync(".env", "utf8") : "");
for (const name of ["TOKEN_SECRET", "OPERATOR_TOKEN"].filter((name) => !(name in env))) {
  appendFileSync(".env", `\n${name}=${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
}

const command = ["dev", "functions.ts", "--data-dir", "data", "--nodes", String(nodeCount)];
const nodes = spawn("latticework", command, {
  stdio: ["ignore", "pipe", "inherit"],
  shell: process.platform === "win32",
});
nodes.on("exit", (code) => process.exit(code ?? 1));
process.on("exit", () => nodes.kill());
process.on("SIGTERM", () => process.exit());
// Ctrl-C reaches the nodes too. This process stays until they have saved their data.
process.on("SIGINT", () => undefined);

const addresses: string[] = [];
for await (const line of createInterface(nodes.stdout)) {
  console.log(line);
  const address = /^ +(ws:\S+) +pid/.exec(line)?.[1];
  if (address === undefined) continue;
  addresses.push(address);
  if (addresses.length === nodeCount) await servePage();
}

async function servePage() {
  process.env["VITE_NODES"] = addresses.join(",");
  const vite = await createServer();
  await vite.listen();
  console.log("\nThe console and commands take the OPERATOR_TOKEN from .env. Open the tracker:");
  vite.printUrls();
}
