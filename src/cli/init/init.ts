/** `latticework init hello`: a project with a function and a client, ready to run. */
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { quoted } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { ownPackage, packageFolder } from "../own-package.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { nextTemplate } from "./next-template.ts";
import { reactTemplate } from "./react-template.ts";
import { ignoreFile, plainTemplate, type Template } from "./template.ts";

/** Settings that speed up the install: use cached packages, and skip the audit. */
const quick = {
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  npm_config_fund: "false",
};

/**
 * A new project's development dependencies, which get the versions that this package is tested
 * with.
 */
const tools = ["@types/node", "jiti", "typescript"];
/** jiti runs a project's own scripts. This package does not use it, and so has no version to pass on. */
const toolVersions = { jiti: "^2.7.0" };

export const run: RunVerb = async ({ words: [name = ""], options }, terminal) => {
  const template = templateNamed(options["template"]);
  const folder = path.resolve(name);
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder).some((file) => !file.startsWith("."))) {
    throw new UsageError(`${name} is not empty: choose a new folder`);
  }
  const files = {
    "package.json": packageFile(folder, template),
    ...template.files,
    ".gitignore": ignoreFile + (template.ignored ?? ""),
  };
  for (const [file, text] of Object.entries(files)) {
    // A fresh clone of the user's repository may have hidden files.
    if (existsSync(path.join(folder, file))) {
      terminal.comment(`Kept your ${file}. Make sure that it has these lines:\n${text}`);
      continue;
    }
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
    terminal.result({ file: path.join(name, file) }, () => path.join(name, file));
  }
  const enter = `cd ${quoted(name)}`;
  if (options["install"] === false) {
    terminal.next(template.command, `${enter} && npm install`);
    return exitCodes.ok;
  }
  terminal.comment("Installing …");
  if (!(await install(folder))) return exitCodes.failed;
  terminal.next(template.command, path.resolve(".") === folder ? undefined : enter);
  return exitCodes.ok;
};

function templateNamed(name: unknown): Template {
  if (name === undefined) return plainTemplate();
  if (name === "react") return reactTemplate();
  if (name === "next") return nextTemplate();
  throw new UsageError("--template takes react or next; leave it out for a plain project");
}

function packageFile(folder: string, template: Template): string {
  const { version, dependencies, devDependencies } = ownPackage();
  const known: Readonly<Record<string, string | undefined>> = {
    ...toolVersions,
    ...devDependencies,
    ...dependencies,
    ...template.versions,
  };
  const withVersions = (names: readonly string[]) =>
    Object.fromEntries(names.toSorted().map((name) => [name, known[name] ?? "latest"]));
  const content = {
    name: packageName(folder),
    private: true,
    type: "module",
    scripts: template.scripts,
    dependencies: {
      latticework: ownSource(folder, version),
      ...withVersions(template.dependencies),
    },
    devDependencies: withVersions([...tools, ...template.tools]),
  };
  return `${JSON.stringify(content, undefined, 2)}\n`;
}

/** Turns a folder's name into a valid npm package name. */
function packageName(folder: string): string {
  const plain = path
    .basename(folder)
    .toLowerCase()
    .replaceAll(/[^a-z\d-]+/g, "-");
  return plain.replaceAll(/^-+|-+$/g, "") || "functions";
}

/**
 * Installs dependencies with the package manager that ran this command, and shows its output on
 * failure.
 */
function install(folder: string): Promise<boolean> {
  const [manager = ""] = (process.env["npm_config_user_agent"] ?? "npm").split("/");
  const child = spawn(manager, ["install"], {
    cwd: folder,
    env: { ...process.env, ...quick },
    shell: process.platform === "win32",
    stdio: ["ignore", "pipe", "pipe"],
  });
  let said = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (said += text));
  }
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => {
      if (code !== 0) process.stderr.write(said);
      resolve(code === 0);
    });
  });
}

const root = fileURLToPath(packageFolder);
const fromRegistry = /\/-\/[^/]+\.tgz$/;

interface InstalledPackages {
  readonly packages: Readonly<Record<string, { readonly resolved?: string }>>;
}

/**
 * The dependency specifier that installs this package into `folder` from the same source as the
 * running copy.
 * @param version the running copy's version
 */
function ownSource(folder: string, version: string): string {
  const modules = path.dirname(path.resolve(root));
  const lockfile = path.join(modules, ".package-lock.json");
  // This is a linked clone, or an installation with no record of its origin, such as a global one.
  if (path.basename(modules) !== "node_modules" || !existsSync(lockfile)) {
    return fileFrom(folder, root);
  }
  const { packages } = JSON.parse(readFileSync(lockfile, "utf8")) as InstalledPackages;
  const resolved = packages["node_modules/latticework"]?.resolved;
  if (resolved === undefined || fromRegistry.test(resolved)) return `^${version}`;
  if (!resolved.startsWith("file:")) return resolved;
  return fileFrom(folder, path.resolve(modules, "..", resolved.slice("file:".length)));
}

function fileFrom(folder: string, target: string): string {
  return `file:${path.relative(folder, target).split(path.sep).join("/")}`;
}
