/** Installs and builds what is missing, says so, and does nothing otherwise. */
import fs from "fs";
import path from "path";
import { withLock } from "./lock.mjs";
import { run } from "./run.mjs";
import {
  buildStamp,
  hasTools,
  lacksOnlyTools,
  needsBuild,
  needsDocs,
  needsInstall,
  needsRuntimeInstall,
  toolFolders,
  unfinishedMark,
} from "./staleness.mjs";

const installFlags = ["--ignore-scripts", "--no-audit", "--no-fund"];
/** npm passes its flags on to its scripts. These undo those of commands like `npm pack --dry-run`. */
const undoingFlags = ["--no-dry-run", "--no-global", "--package-lock"];

const installation = { isMissing: needsInstall, make: installAll };
const runtime = { isMissing: needsRuntimeInstall, make: installRuntime };
const tools = { isMissing: lacksOnlyTools, make: addTools };
const dist = { isMissing: needsBuild, make: build };
const docs = { isMissing: needsDocs, make: generateDocs };

/**
 * Installs and builds what is missing. Resolves with a failed outcome of a child process, or with
 * `undefined` when all is in place.
 */
export function prepare(root) {
  return makeMissing(root, [installation, dist]);
}

/** As `prepare`, for programs that need neither `dist` nor the development tools. */
export function prepareRuntime(root) {
  return makeMissing(root, [runtime]);
}

/** Adds the development tools if `prepareRuntime` has left them out. */
export function prepareTools(root) {
  return makeMissing(root, [tools]);
}

/**
 * Builds `dist` when npm installs or packs this folder. Only a package gets the API reference, which
 * takes longer than the build. It adds the tools that a build needs, unless npm was told to omit them.
 */
export async function prepareForNpm(root) {
  const steps = isBeingPacked(root) ? [dist, docs] : [dist];
  if (!steps.some((step) => step.isMissing(root))) return undefined;
  if (hasTools(root) || (lacksOnlyTools(root) && !isToldToOmitTools()))
    return makeMissing(root, [tools].concat(steps));
  say("nothing is built, since TypeScript is not installed here (npm install --include=dev)");
  return undefined;
}

/**
 * `NODE_ENV=production npm install` does not count: many shells have that variable, and a clone is of
 * no use without its build. npm does not pass on an `--omit=dev` that only repeats the variable.
 */
function isToldToOmitTools() {
  const { npm_command: command, npm_config_omit: omitted = "" } = process.env;
  return (
    command === "ci" || omitted.includes("dev") || process.env.npm_config_production === "true"
  );
}

/**
 * npm also packs a folder that it installs as a copy, and a git address, which it clones into its
 * cache. It runs no `prepack` for those.
 */
function isBeingPacked(root) {
  return (
    process.env.npm_lifecycle_event === "prepack" ||
    process.env.npm_config_install_links === "true" ||
    root.split(path.sep).includes("_cacache")
  );
}

async function makeMissing(root, steps) {
  if (!steps.some((step) => step.isMissing(root))) return undefined;
  return withLock(lockOf(root), sayWaiting, async () => {
    for (const step of steps) {
      // Looked at again inside the lock: another run may have done it meanwhile.
      const failed = step.isMissing(root) ? await step.make(root) : undefined;
      if (failed !== undefined) return failed;
    }
    return undefined;
  });
}

function installAll(root) {
  if (lacksOnlyTools(root)) return addTools(root);
  return install("what package-lock.json names", ["ci", "--include=dev"], root);
}

/** A full installation that is out of date is renewed as a whole. */
function installRuntime(root) {
  if (hasTools(root)) return installAll(root);
  return install("the runtime dependencies", ["ci", "--omit=dev"], root);
}

/** Leaves the installed packages alone, which `npm ci` would remove under running nodes. */
function addTools(root) {
  // An installation that was cut short leaves parts of packages, which npm would take for whole.
  if (fs.existsSync(unfinishedMark(root))) {
    for (const folder of toolFolders(root))
      fs.rmSync(path.join(root, folder), { recursive: true, force: true });
  }
  fs.writeFileSync(unfinishedMark(root), "");
  return install("the development tools", ["install", "--include=dev", "--no-save"], root);
}

async function install(what, command, root) {
  const args = command.concat(installFlags);
  say("installing " + what + " (npm " + args.join(" ") + ")");
  // Standard output belongs to the command that waits for this, such as `npm pack --json`.
  const outcome = await npm(args.concat(undoingFlags), root, ["inherit", 2, 2]);
  if (outcome.code === 0) fs.rmSync(unfinishedMark(root), { force: true });
  return hasFailed(outcome, "the installation failed: see npm's message above");
}

async function build(root) {
  say("building dist (npm run build)");
  const beganAt = new Date();
  const outcome = await npm(["run", "build", "--silent"], root);
  const failed = hasFailed(outcome, "the build failed: see the compiler's messages above");
  if (failed !== undefined) return failed;
  const stamp = buildStamp(root);
  fs.mkdirSync(path.dirname(stamp), { recursive: true });
  fs.writeFileSync(stamp, "");
  fs.utimesSync(stamp, beganAt, beganAt);
  return undefined;
}

async function generateDocs(root) {
  say("generating the API reference and llms.txt (npm run docs)");
  const outcome = await npm(["run", "docs", "--silent"], root);
  return hasFailed(outcome, "generating the documentation failed: see the messages above");
}

/** Under `npm start` the same npm is at hand as a script; else the one on the path. */
function npm(args, root, stdio = "inherit") {
  const script = process.env.npm_execpath;
  if (script !== undefined && /npm-cli\.c?js$/.test(script)) {
    return run(process.execPath, [script].concat(args), { cwd: root, stdio });
  }
  return run("npm", args, { cwd: root, stdio, shell: process.platform === "win32" });
}

function hasFailed(outcome, message) {
  if (outcome.code === 0) return undefined;
  say(message);
  return outcome;
}

function lockOf(root) {
  return path.join(root, ".cache", "prepare.lock");
}

function sayWaiting(pid) {
  say("waiting for process " + pid + ", which is installing or building here");
}

function say(text) {
  console.error("latticework: " + text);
}
