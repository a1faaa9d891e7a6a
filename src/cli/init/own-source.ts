/** Finds out where the running copy of this package was installed from, so that a new project can use the same source. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { packageFolder } from "../own-package.ts";

const root = path.resolve(fileURLToPath(packageFolder));
/** Matches the URL of a registry's tarball, and a version, range or tag. */
const fromRegistry = /\/-\/[^/]+\.tgz$|^[^/:]*$/;
/** Matches a path, which Yarn and Bun write without `file:`. */
const fromFile = /^(?:file:|[./]|[a-z]:[/\\])|^[^:]*\.tgz$/i;
/** Matches the specifiers that mean something only in the project that has them. */
const ofOneProject = /^(?:catalog|patch):/;

interface Origin {
  readonly specifier: string;
  /** The folder in which a relative path begins. */
  readonly project: string;
}

/**
 * The dependency specifier that installs this package into `folder` from the same source as the
 * running copy.
 * @param version the running copy's version
 */
export function ownSource(folder: string, version: string): string {
  const isInstalled = path.basename(path.dirname(root)) === "node_modules";
  const origin = isInstalled ? (recordedByNpm() ?? declaredByProject()) : undefined;
  // This is a linked clone, or an installation with no record of its origin, such as a global one.
  if (origin === undefined) return fileFrom(folder, root);
  const { specifier, project } = origin;
  if (fromFile.test(specifier))
    return fileFrom(folder, path.resolve(project, specifier.replace(/^file:/, "")));
  return fromRegistry.test(specifier) ? `^${version}` : specifier;
}

interface InstalledPackages {
  readonly packages: Readonly<Record<string, { readonly resolved?: string }>>;
}

function recordedByNpm(): Origin | undefined {
  const installed = jsonIn(path.join(root, "../.package-lock.json")) as
    InstalledPackages | undefined;
  if (installed === undefined) return undefined;
  const specifier = installed.packages["node_modules/latticework"]?.resolved ?? "";
  return { specifier, project: path.join(root, "../..") };
}

type Manifest = Partial<Record<"dependencies" | "devDependencies", { latticework?: string }>>;

/**
 * Asks the project that has installed the running copy, or else the current member of its workspace.
 * `pnpm dlx`, `yarn dlx` and `bunx` create such a project too.
 */
function declaredByProject(): Origin | undefined {
  const [owner = ""] = root.split(/[/\\](?:node_modules|\.yarn)[/\\]/);
  const isMember = process.cwd().startsWith(owner + path.sep);
  for (const project of isMember ? [owner, process.cwd()] : [owner]) {
    const manifest = jsonIn(path.join(project, "package.json")) as Manifest | undefined;
    const specifier = manifest?.dependencies?.latticework ?? manifest?.devDependencies?.latticework;
    if (specifier !== undefined && !ofOneProject.test(specifier)) return { specifier, project };
  }
  return undefined;
}

function jsonIn(file: string): unknown {
  if (!existsSync(file)) return undefined;
  // The decoder drops a byte-order mark, which package managers accept.
  return JSON.parse(new TextDecoder().decode(readFileSync(file)));
}

function fileFrom(folder: string, target: string): string {
  return `file:${path.relative(folder, target).split(path.sep).join("/")}`;
}
