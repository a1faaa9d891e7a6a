/**
 * For tests that need what not every machine has: `test("…", requires("chromium"), async () => …)`
 * is skipped visibly where the need is not met, with a reason that the runner knows, so that
 * `CI_REQUIRE=chromium` turns the skip into a failure.
 */
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { availableParallelism, tmpdir } from "node:os";
import { findPostgres } from "../../bench/peers/installed.ts";
import { chromiumPath } from "./chromium-path.ts";
import { whyNoHistory } from "./last-release.ts";

export type Need =
  | "caddy"
  | "chromium"
  | "curl"
  | "deno"
  | "history"
  | "loopbacks"
  | "minio"
  | "nats-server"
  | "netns"
  | "nginx"
  | "openssl"
  | "pidns"
  | "postgres"
  | "processors"
  | "redis-server"
  | "systemd"
  | "tmpfs"
  | "user"
  | "weed"
  | "busybox"
  | "wget"
  | "workerd";

/** Options for `test`: empty when all needs are met, else `skip` with the reason. */
export function requires(...needs: readonly Need[]): { skip?: string } {
  for (const need of needs) {
    const missing = checks[need]();
    if (missing !== undefined) return { skip: `needs ${need}: ${missing}` };
  }
  return {};
}

const checks: Readonly<Record<Need, () => string | undefined>> = {
  chromium: () =>
    chromiumPath() === undefined ? "no Chromium or Chrome is on the path" : undefined,
  // Only macOS binds 127.0.0.1 alone of the addresses of its loopback.
  loopbacks: () => (process.platform === "darwin" ? "127.0.0.2 is not bound" : undefined),
  caddy: () => spawnSync("caddy", ["version"]).error?.message,
  minio: () => spawnSync("minio", ["--version"]).error?.message,
  nginx: () => spawnSync("nginx", ["-v"]).error?.message,
  "nats-server": () => spawnSync("nats-server", ["--version"]).error?.message,
  "redis-server": () => spawnSync("redis-server", ["--version"]).error?.message,
  busybox: () => spawnSync("busybox", ["true"]).error?.message,
  curl: () => spawnSync("curl", ["--version"]).error?.message,
  deno: () => spawnSync("deno", ["--version"]).error?.message,
  history: whyNoHistory,
  openssl: () => spawnSync("openssl", ["version"]).error?.message,
  pidns: () => problemOf(spawnSync("unshare", ["--pid", "--fork", "true"], { encoding: "utf8" })),
  postgres: () => (findPostgres() === undefined ? "its server is not installed" : undefined),
  processors: () => (availableParallelism() < 2 ? "this machine has only one" : undefined),
  systemd: () => spawnSync("systemd-analyze", ["--version"]).error?.message,
  tmpfs: () =>
    problemOf(
      spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "tmpfs", tmpdir()], {
        encoding: "utf8",
      }),
    ),
  user: () => (process.getuid?.() === 0 ? "this is root, who may do everything" : undefined),
  weed: () => spawnSync("weed", ["version"]).error?.message,
  wget: () => spawnSync("wget", ["--version"]).error?.message,
  workerd: () => spawnSync("workerd", ["--version"]).error?.message,
  // The second is of iproute2, which makes the network inside.
  netns: () =>
    problemOf(spawnSync("unshare", ["--net", "true"], { encoding: "utf8" })) ??
    problemOf(spawnSync("ip", ["-Version"], { encoding: "utf8" })),
};

function problemOf({ status, error, stderr }: SpawnSyncReturns<string>): string | undefined {
  return status === 0 ? undefined : (error?.message ?? stderr.trim());
}
