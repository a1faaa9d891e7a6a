/** Decides whether the installation and the build are older than what they are made from. */
import fs from "fs";
import path from "path";

/** True when `node_modules` lacks a package of the lockfile, or was made from another lockfile. */
export function needsInstall(root) {
  return fs.existsSync(unfinishedMark(root)) || !holds(root, () => true);
}

/** As `needsInstall`, but the packages that only development needs may be missing. */
export function needsRuntimeInstall(root) {
  return !holds(root, (entry) => entry.dev !== true);
}

/** True when the runtime dependencies are installed, but the development tools are not. */
export function lacksOnlyTools(root) {
  return !hasTools(root) && !needsRuntimeInstall(root);
}

/** True when the development tools are installed, in whatever version and by whatever program. */
export function hasTools(root) {
  const compiler = path.join(root, "node_modules", "typescript-native", "bin", "tsc");
  return fs.existsSync(compiler) && !fs.existsSync(unfinishedMark(root));
}

/** An empty file that exists from the start of adding the development tools until its success. */
export function unfinishedMark(root) {
  return path.join(root, "node_modules", ".unfinished");
}

/** The folders, from the root, of the packages that only development needs. */
export function toolFolders(root) {
  const locked = readPackages(path.join(root, "package-lock.json"));
  return Object.keys(locked).filter((folder) => locked[folder].dev === true);
}

/**
 * Whether the wanted packages of the lockfile are installed. Versions are compared only if the
 * lockfile is the newer of the two, so a package that somebody installed to try it stays.
 */
function holds(root, isWanted) {
  const lockfile = path.join(root, "package-lock.json");
  const record = path.join(root, "node_modules", ".package-lock.json");
  if (!fs.existsSync(record) || !fs.existsSync(lockfile)) return false;
  const [locked, present] = [lockfile, record].map(readPackages);
  const isRecent = fs.statSync(record).mtimeMs >= fs.statSync(lockfile).mtimeMs;
  const isThere = (folder) =>
    present[folder] === undefined
      ? locked[folder].optional === true
      : isRecent || present[folder].version === locked[folder].version;
  const wanted = Object.keys(locked).filter((folder) => folder !== "" && isWanted(locked[folder]));
  const hasOthers = Object.keys(present).some((folder) => locked[folder] === undefined);
  return wanted.every(isThere) && (isRecent || !hasOthers);
}

function readPackages(file) {
  return JSON.parse(fs.readFileSync(file, "utf8")).packages || {};
}

/**
 * True when the last build is missing or began before the newest change. Folders count too: their
 * time changes when a file in them goes away.
 */
export function needsBuild(root) {
  if (!fs.existsSync(path.join(root, "dist", "entry", "main.js"))) return true;
  const tools = [
    "scripts/bundle.mjs",
    "scripts/function-scope.mjs",
    "scripts/config/vite.config.js",
  ];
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
