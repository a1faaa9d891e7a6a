/** `npm run bench -- --install`: fetches what the comparisons with other systems need. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { allNeeds, npmPackages, installedNeeds, peersFolder, redisFolder } from "./installed.ts";

/** @throws Error that says what could not be installed */
export function installPeers(): void {
  mkdirSync(peersFolder, { recursive: true });
  // Without it npm would take the nearest folder above that has one: this repository.
  writeFileSync(path.join(peersFolder, "package.json"), '{ "private": true }\n');
  const packages = Object.entries(npmPackages).map(([name, version]) => `${name}@${version}`);
  // Install scripts stay off: none is needed, and one of Restate's would report the installation.
  // Moleculer names every transporter that it can use as a peer dependency.
  const quiet = ["--ignore-scripts", "--legacy-peer-deps", "--no-audit", "--no-fund"];
  run("npm", ["install", "--save-exact", ...quiet, ...packages]);
  if (!installedNeeds().has("redis-server")) installRedis();
  const installed = installedNeeds();
  if (!installed.has("postgresql")) console.log("For PostgreSQL: sudo apt-get install postgresql");
  const missing = allNeeds.filter((need) => !installed.has(need));
  if (missing.length > 0) throw new Error(`still missing: ${missing.join(", ")}`);
}

/** Into its folder, so that no server starts with the machine and no root is needed. */
function installRedis(): void {
  rmSync(redisFolder, { recursive: true, force: true });
  if (isThere("micromamba")) {
    const only = ["--override-channels", "--channel", "conda-forge"];
    run("micromamba", ["create", "--yes", "--prefix", redisFolder, ...only, "redis-server"]);
  } else if (isThere("apt-get")) {
    unpackFromDebian();
  } else {
    throw new Error(
      "neither micromamba nor apt-get is there to install Redis; " +
        "install it in another way, so that redis-server is in the PATH",
    );
  }
}

function unpackFromDebian(): void {
  const simulated = ["install", "--simulate", "--no-install-recommends", "redis-server"];
  const { stdout, status } = spawnSync("apt-get", simulated, { encoding: "utf8" });
  if (status !== 0) {
    throw new Error("apt-get knows no redis-server; `sudo apt-get update` may help");
  }
  const packages = [...stdout.matchAll(/^Inst (\S+)/gm)].map(([, name = ""]) => name);
  const folder = mkdtempSync(path.join(peersFolder, "debian-"));
  try {
    run("apt-get", ["download", ...packages], folder);
    for (const file of readdirSync(folder)) run("dpkg", ["--extract", file, redisFolder], folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function isThere(command: string): boolean {
  return spawnSync(command, ["--version"]).status === 0;
}

function run(command: string, args: readonly string[], cwd = peersFolder): void {
  console.log(`${command} ${args.join(" ")}`);
  const { status, error } = spawnSync(command, args, { cwd, stdio: "inherit" });
  if (status === 0) return;
  throw new Error(`${command} failed: ${error?.message ?? `code ${String(status)}`}`);
}
