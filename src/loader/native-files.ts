/** Decides which files a bundle leaves to Node.js: packages, and JavaScript that Node.js runs as a bundle would. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { requireFrom } from "../platform/node/require-from.ts";
import type { Project, Target } from "./local-bundle.ts";
import {
  moduleExportsOf,
  plainImportsOf,
  plainProjectOf,
  linksNatively,
  type PlainImport,
  type PlainProject,
} from "./plain-javascript.ts";
import {
  isAsset,
  isJavaScript,
  isLatticework,
  isOwn,
  needsCompiler,
  withoutQuery,
} from "./project-files.ts";

/** Matches the uses of `import.meta` that may read `env`, which only a bundle has. */
const unknownMeta = /\bimport\.meta(?!\.(?:url|dirname|filename|resolve|main)\b)/;

export class NativeFiles {
  readonly #project: Project;
  readonly #provided: ReadonlyMap<string, unknown>;
  readonly #taken: Set<string>;
  /** Node.js can reload CommonJS, but no ES module. */
  readonly #isReloaded: boolean;
  readonly #targets = new Map<string, Promise<Target>>();
  readonly #imports = new Map<string, readonly PlainImport[] | undefined>();
  readonly #exports = new Map<string, readonly string[] | undefined>();

  /** @param taken the files that Node.js runs in a process that reloads nothing */
  constructor(project: Project, provided: ReadonlyMap<string, unknown>, taken?: Set<string>) {
    this.#project = project;
    this.#provided = provided;
    this.#taken = taken ?? new Set();
    this.#isReloaded = taken === undefined;
  }

  /** Leaves a file to Node.js, wherever it lies. */
  leave(file: string): string {
    this.#taken.add(file);
    return file;
  }

  /** Whether a file is left to Node.js, as far as that can be told without waiting for it. */
  mayTake(file: string): boolean {
    return this.#plainProjectOf(file) !== undefined;
  }

  /** Decides once how a file is loaded. Runs no code. */
  targetOf(key: string): Promise<Target> {
    if (!this.#targets.has(key)) this.#targets.set(key, this.#decide(key, withoutQuery(key)));
    return this.#targets.get(key)!;
  }

  async #decide(key: string, file: string): Promise<Target> {
    const plain = this.#plainProjectOf(file);
    // A package that Node.js cannot link is written for bundlers.
    if (plain === undefined || !(await linksNatively(plain))) return { way: "bundled", key };
    for (const each of plain.files) this.leave(each);
    if (!/\.(?:[cm]?js|json|node)$/.test(file)) return { way: "imported", key, hasDefault: true };
    const names = this.#exportsOf(file);
    if (names === undefined) return { way: "required", key };
    return { way: "imported", key, hasDefault: names.includes("default") };
  }

  #plainProjectOf(file: string): PlainProject | undefined {
    if (this.#taken.has(file)) return { files: new Set(), roots: new Set() };
    this.#project.addSource(file);
    if (needsBundle(file)) return undefined;
    return plainProjectOf(file, (each) => {
      if (this.#taken.has(each) || !isOwn(each)) return [];
      if (!this.#imports.has(each)) this.#imports.set(each, this.#importsOf(each));
      return this.#imports.get(each);
    });
  }

  /** Lists a file's imports, or returns `undefined` if the file itself must be bundled. */
  #importsOf(file: string): readonly PlainImport[] | undefined {
    this.#project.addSource(file);
    if (!isJavaScript(file)) return [];
    const isModule = this.#exportsOf(file) !== undefined;
    if (this.#isReloaded && isModule) return undefined;
    if (unknownMeta.test(readFileSync(file, "utf8"))) return undefined;
    const { resolver } = this.#project.compiler;
    const imports = plainImportsOf(file)?.map((each) => {
      const kind = each.form === "require" ? "require" : "import";
      return each.file === undefined
        ? each
        : { ...each, file: resolver.fileOf(each.id!, file, kind) };
    });
    const dependsOnBundle = ({ id, form, clause, file: target }: PlainImport): boolean =>
      // Node.js cannot reload what it imports, and a computed name may stand for a bundled file.
      (form === "dynamic" && (this.#isReloaded || id === undefined)) ||
      (this.#provided.has(id ?? "") && !findsThisPackage(id!, file)) ||
      (target !== undefined && (needsBundle(target) || this.#namesCommonJs(clause, target)));
    return imports?.some(dependsOnBundle) === false ? imports : undefined;
  }

  /** Whether an import takes names from CommonJS. Node.js finds only some, and ignores later assignments. */
  #namesCommonJs(clause: string, target: string): boolean {
    return /[*{]/.test(clause) && isJavaScript(target) && this.#exportsOf(target) === undefined;
  }

  #exportsOf(file: string): readonly string[] | undefined {
    if (!this.#exports.has(file)) this.#exports.set(file, moduleExportsOf(file));
    return this.#exports.get(file);
  }
}

/** Whether Node.js resolves an import to the running copy of this package. */
function findsThisPackage(id: string, importer: string): boolean {
  try {
    const [theirs, own] = [importer, import.meta.url].map((each) => requireFrom(each).resolve(id));
    return isLatticework(id) && theirs === own;
  } catch {
    return false;
  }
}

function needsBundle(file: string): boolean {
  return needsCompiler(file) || isAsset(file) || (isOwn(file) && path.extname(file) === "");
}
