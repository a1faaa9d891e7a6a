/**
 * Restate asks GitHub for its latest release whenever it starts, and no setting prevents that. So a
 * run that includes it takes place in a Linux network namespace that has only a loopback interface.
 */
import { spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";

/** The user stays the same, because PostgreSQL refuses to run as root even in a namespace. */
const asSameUser = process.getuid?.() === 0 ? [] : ["--map-current-user", "--keep-caps"];
const inNamespace = [...asSameUser, "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

export function isLoopbackOnly(): boolean {
  return Object.values(networkInterfaces()).every((list = []) => list.every((one) => one.internal));
}

/** Runs this command again in a namespace. Returns its exit code, or `undefined` if it did not run. */
export function rerunOnLoopback(): number | undefined {
  if (isLoopbackOnly() || spawnSync("unshare", [...inNamespace, "true"]).status !== 0)
    return undefined;
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  return spawnSync("unshare", [...inNamespace, ...command], { stdio: "inherit" }).status ?? 1;
}
