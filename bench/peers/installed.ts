/**
 * What the comparisons with other systems need, and where it is. Nothing of it is a dependency of
 * this repository: `npm run bench -- --install` puts it into a folder of its own.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";

/** Like everything in `.cache/` it may be deleted at any time. */
export const peersFolder = path.join(repositoryRoot, ".cache", "peers");
export const redisFolder = path.join(peersFolder, "redis");

/** With their versions, so that figures of different days mean the same. */
export const npmPackages = {
  ioredis: "6.2.0",
  moleculer: "0.14.36",
  undici: "6.21.3",
  "@restatedev/restate-server": "1.8.1",
  "@restatedev/restate-sdk": "1.17.2",
  workerd: "1.20261211.1",
} as const;

export type NpmPackage = keyof typeof npmPackages;
export type Need = NpmPackage | "redis-server" | "postgresql";

/** What `--install` fetches. PostgreSQL comes from the system. */
export const allNeeds: readonly Need[] = [
  "redis-server",
  ...(Object.keys(npmPackages) as NpmPackage[]),
];

/** The version of each that is on this machine. */
export function installedNeeds(): ReadonlyMap<Need, string> {
  const installed = new Map<Need, string>();
  const redis = findRedisServer();
  if (redis !== undefined) installed.set("redis-server", redis.version);
  const postgres = findPostgres();
  if (postgres !== undefined) installed.set("postgresql", postgres.version);
  for (const [name, version] of Object.entries(npmPackages)) {
    const folder = path.join(peersFolder, "node_modules", name);
    if (existsSync(folder)) installed.set(name as NpmPackage, version);
  }
  return installed;
}

/** The module as it exports itself; its caller says which part of it is used. */
export function requireLibrary(name: NpmPackage): unknown {
  return createRequire(path.join(peersFolder, "package.json"))(name);
}

export interface RedisServer {
  readonly command: string;
  readonly env: NodeJS.ProcessEnv;
  readonly version: string;
}

/** That of the machine before the one in the folder; `undefined` where there is none. */
export function findRedisServer(): RedisServer | undefined {
  const debian = path.join(redisFolder, "usr");
  const libraries = path.join(debian, "lib");
  const folders = existsSync(libraries) ? readdirSync(libraries) : [];
  const libraryPath = folders.map((folder) => path.join(libraries, folder)).join(":");
  const candidates = [
    { command: "redis-server", env: process.env },
    { command: path.join(redisFolder, "bin", "redis-server"), env: process.env },
    {
      command: path.join(debian, "bin", "redis-server"),
      env: { ...process.env, LD_LIBRARY_PATH: libraryPath },
    },
  ];
  for (const { command, env } of candidates) {
    const { status, stdout } = spawnSync(command, ["--version"], { env, encoding: "utf8" });
    const version = /v=(\S+)/.exec(stdout)?.[1] ?? "of an unknown version";
    if (status === 0) return { command, env, version };
  }
  return undefined;
}

/** Finds the programs of the newest PostgreSQL that Debian or Ubuntu has installed. */
export function findPostgres(): { readonly folder: string; readonly version: string } | undefined {
  const root = "/usr/lib/postgresql";
  return (existsSync(root) ? readdirSync(root) : [])
    .sort((a, b) => Number(b) - Number(a))
    .map((version) => ({ folder: path.join(root, version, "bin"), version }))
    .find(({ folder }) => existsSync(path.join(folder, "initdb")));
}
