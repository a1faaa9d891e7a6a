/** Installs and builds what is missing, says so, and does nothing otherwise. */
import fs from "fs";
import path from "path";
import { withLock } from "./lock.mjs";
import { run } from "./run.mjs";
import { buildStamp, needsBuild, needsDocs, needsInstall } from "./staleness.mjs";

const installArgs = ["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"];

const installation = { isMissing: needsInstall, make: install };
const dist = { isMissing: needsBuild, make: build };
const docs = { isMissing: needsDocs, make: generateDocs };

/**
 * Installs and builds what is missing. Resolves with a failed outcome of a child process, or with
 * `undefined` when all is in place.
 */
export function prepare(root) {
  return makeMissing(root, [installation, dist]);
}

/** As `prepare`, for programs that run from the sources and need no `dist`. */
export function prepareSources(root) {
  return makeMissing(root, [installation]);
}

/**
 * Builds `dist` when npm installs or packs this folder. Only a package gets the API reference, which
 * takes longer than the build. Does nothing if the development dependencies were omitted.
 */
export async function prepareForNpm(root) {
  const steps = isBeingPacked(root) ? [dist, docs] : [dist];
  if (fs.existsSync(compilerOf(root))) return makeMissing(root, steps);
  if (steps.some((step) => step.isMissing(root)))
    say("nothing is built, since TypeScript is not installed here (npm install --include=dev)");
  return undefined;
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

async function install(root) {
  say("installing what package-lock.json names (npm " + installArgs.join(" ") + ")");
  const outcome = await npm(installArgs, root);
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
function npm(args, root) {
  const script = process.env.npm_execpath;
  if (script !== undefined && /npm-cli\.c?js$/.test(script)) {
    return run(process.execPath, [script].concat(args), { cwd: root });
  }
  return run("npm", args, { cwd: root, shell: process.platform === "win32" });
}

function hasFailed(outcome, message) {
  if (outcome.code === 0) return undefined;
  say(message);
  return outcome;
}

function compilerOf(root) {
  return path.join(root, "node_modules", "typescript-native", "bin", "tsc");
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
