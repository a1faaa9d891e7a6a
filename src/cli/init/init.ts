/** `latticework init hello`: a project with a function and a client, ready to run. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { quoted } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { ownPackage } from "../own-package.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { nextTemplate } from "./next-template.ts";
import { ownSource } from "./own-source.ts";
import { install, manager, managerFiles } from "./package-manager.ts";
import { reactTemplate } from "./react-template.ts";
import { ignoreFile, plainTemplate, type Template } from "./template.ts";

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
  write(files, name, terminal);
  write(managerFiles(folder), name, terminal);
  const enter = `cd ${quoted(name)}`;
  // npm does not find the packages of a project that Yarn has installed.
  const command = manager === "npm" ? template.command : `${manager} run dev`;
  if (options["install"] === false) {
    terminal.next(command, `${enter} && ${manager} install`);
    return exitCodes.ok;
  }
  terminal.comment("Installing …");
  if (!(await install(folder, terminal))) return exitCodes.failed;
  terminal.next(command, path.resolve(".") === folder ? undefined : enter);
  return exitCodes.ok;
};

/** Writes files into the folder with this name, and lists them. */
function write(files: Template["files"], name: string, terminal: Terminal): void {
  for (const [file, text] of Object.entries(files)) {
    // A fresh clone of the user's repository may have hidden files.
    if (existsSync(path.join(name, file))) {
      terminal.comment(`Kept your ${file}. Make sure that it has these lines:\n${text}`);
      continue;
    }
    mkdirSync(path.dirname(path.join(name, file)), { recursive: true });
    writeFileSync(path.join(name, file), text);
    terminal.result({ file: path.join(name, file) }, () => path.join(name, file));
  }
}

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
