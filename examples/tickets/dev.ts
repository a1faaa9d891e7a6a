/** Runs three nodes and, once they are ready, `next` with this script's arguments. */
import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { parseEnv } from "node:util";
import { addSamples } from "./shop/samples"; // shop

const nodeCount = 3;
const envFile = ".env.local";
const readEnv = () => parseEnv(existsSync(envFile) ? readFileSync(envFile, "utf8") : "");
const secrets = ["TOKEN_SECRET", "OPERATOR_TOKEN", "BETTER_AUTH_SECRET"];
for (const name of secrets.filter((name) => !(name in readEnv()))) {
  appendFileSync(envFile, `\n${name}=${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
}

const children: ChildProcess[] = [];
let isStopping = false;
process.on("exit", stop).on("SIGTERM", stop);
// Ctrl-C reaches the children too. This process stays until the nodes have saved their data.
process.on("SIGINT", () => (isStopping = true));

const command = ["dev", "functions.ts", "--data-dir", "data", "--nodes", String(nodeCount)];
const nodes: string[] = [];
for await (const line of createInterface(run("latticework", command, "pipe").stdout!)) {
  console.log(line);
  const address = /^ +(ws:\S+) +pid/.exec(line)?.[1];
  if (address === undefined) continue;
  nodes.push(address);
  if (nodes.length === nodeCount) await servePages();
}

async function servePages() {
  await addSamples(nodes, { ...readEnv(), ...process.env }["OPERATOR_TOKEN"]); // shop
  console.log(`\nThe console and commands take the OPERATOR_TOKEN from ${envFile}.\n`);
  process.env["NODE_URLS"] = nodes.join(",");
  if (!isStopping) run("next", [...process.argv.slice(2), "--hostname", "127.0.0.1"], "inherit");
}

/** Starts a program. When it ends, so does the other. */
function run(program: string, args: string[], output: "pipe" | "inherit") {
  const shell = process.platform === "win32";
  const child = spawn(program, args, { stdio: ["ignore", output, "inherit"], shell });
  children.push(child);
  return child.on("exit", (code) => {
    if (!isStopping) process.exitCode = code ?? 1;
    stop();
  });
}

function stop() {
  if (!isStopping) for (const child of children) child.kill();
  isStopping = true;
}
