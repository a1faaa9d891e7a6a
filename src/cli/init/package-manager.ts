/** The package manager that has run this command, and that installs the new project. */
import { spawn, spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import path from "node:path";
import type { Terminal } from "../terminal.ts";

const [name = "", version = ""] = (process.env["npm_config_user_agent"] ?? "").split("/");

export const manager = name || "npm";
/** On Windows, package managers are scripts for the shell. */
const shell = process.platform === "win32";

/** Settings that speed up the install: use cached packages, and skip the audit. */
const quick = {
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  npm_config_fund: "false",
};

/** From this version on, pnpm fails if a project says nothing about the install script of a package. */
const strictPnpm = 11;
const pnpmName = "pnpm-workspace.yaml";
const pnpmFile = `# esbuild works without its install script.
allowBuilds:
  esbuild: false
`;

/** The files that the package manager needs in a new project, by their names. The project must have its `package.json`. */
export function managerFiles(folder: string): Readonly<Record<string, string>> {
  const isStrict = manager === "pnpm" && Number.parseInt(version, 10) >= strictPnpm;
  // A file of its own would take the project out of its workspace, which has the settings.
  return isStrict && !isInWorkspace(folder) ? { [pnpmName]: pnpmFile } : {};
}

/** Whether a workspace above a project lists it. Only pnpm can match the patterns of its settings. */
function isInWorkspace(folder: string): boolean {
  let above = path.dirname(folder);
  for (; !existsSync(path.join(above, pnpmName)); above = path.dirname(above))
    if (above === path.dirname(above)) return false;
  const words = ["list", "--recursive", "--depth=-1", "--parseable"];
  const { status, stdout } = spawnSync(manager, words, { cwd: above, shell, encoding: "utf8" });
  return status === 0 && stdout.split(/\r?\n/).includes(realpathSync(folder));
}

/** Installs a project's dependencies, and shows the package manager's output if that fails. */
export function install(folder: string, terminal: Terminal): Promise<boolean> {
  const child = spawn(manager, ["install"], {
    cwd: folder,
    env: { ...process.env, ...quick },
    shell,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let said = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (said += text));
  }
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code, signal) => {
      if (code !== 0) terminal.comment(`${said}${manager} install ended with ${code ?? signal!}`);
      resolve(code === 0);
    });
  });
}
