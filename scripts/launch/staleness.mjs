/** Decides whether the installation and the build are older than what they are made from. */
import fs from "fs";
import path from "path";

/**
 * True when `node_modules` is missing or was made from another lockfile. Times decide first; an
 * older `node_modules` still passes when it holds what the lockfile names, since `git checkout`
 * gives files new times.
 */
export function needsInstall(root) {
  const wanted = path.join(root, "package-lock.json");
  const present = path.join(root, "node_modules", ".package-lock.json");
  if (!fs.existsSync(present)) return true;
  if (fs.statSync(present).mtimeMs >= fs.statSync(wanted).mtimeMs) return false;
  return !holdsAll(readPackages(present), readPackages(wanted));
}

function readPackages(file) {
  return JSON.parse(fs.readFileSync(file, "utf8")).packages || {};
}

function holdsAll(present, wanted) {
  const wantedNames = Object.keys(wanted).filter((name) => name !== "");
  const isComplete = wantedNames.every((name) => {
    if (present[name] === undefined) return wanted[name].optional === true;
    return present[name].version === wanted[name].version;
  });
  return isComplete && Object.keys(present).every((name) => wanted[name] !== undefined);
}

/**
 * True when the last build is missing or began before the newest change. Folders count too: their
 * time changes when a file in them goes away.
 */
export function needsBuild(root) {
  if (!fs.existsSync(path.join(root, "dist", "entry", "main.js"))) return true;
  const tools = ["scripts/bundle.mjs", "scripts/config/vite.config.js"];
  return isStale(buildStamp(root), root, ["tsconfig.json", "src"].concat(tools));
}

/** True when the API reference or `llms.txt`, which is written last, is missing or out of date. */
export function needsDocs(root) {
  if (!fs.existsSync(path.join(root, "docs", "api", "README.md"))) return true;
  return isStale(path.join(root, "llms.txt"), root, [
    "src",
    "package.json",
    "docs/README.md",
    "scripts/config/typedoc.json",
    "scripts/write-llms-txt.mjs",
  ]);
}

function isStale(stamp, root, sourceNames) {
  if (!fs.existsSync(stamp)) return true;
  const sources = sourceNames.map((name) => path.join(root, name)).filter(fs.existsSync);
  const newestAt = Math.max.apply(null, sources.map(newestChangeAt));
  return newestAt > fs.statSync(stamp).mtimeMs;
}

/** An empty file whose time is when the last good build began. */
export function buildStamp(root) {
  return path.join(root, ".cache", "built");
}

function newestChangeAt(file) {
  const stat = fs.statSync(file);
  if (!stat.isDirectory()) return stat.mtimeMs;
  const inside = fs.readdirSync(file).map((name) => newestChangeAt(path.join(file, name)));
  return Math.max.apply(null, inside.concat(stat.mtimeMs));
}
