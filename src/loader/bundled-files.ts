/** Runs the bundles of `local-bundle.ts`, and lets each of them use the files of the earlier ones. */
import { Module } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { requireFrom } from "../platform/node/require-from.ts";
import type { LocalBundle, Target } from "./local-bundle.ts";
import { withoutQuery } from "./project-files.ts";

export type Exports = Readonly<Record<string, unknown>>;

/** Runs a bundled file, once. It returns the exports of CommonJS, and a promise if an ES module awaits. */
export type Init = () => unknown;

interface BundledFile {
  readonly init: Init;
  /** The exports of an ES module. */
  readonly namespace: Exports | undefined;
  readonly bundle: { hasRun: boolean };
}

/** What the code of a bundle returns. */
interface Started {
  readonly after: (waiter: Init, init: Init) => Promise<void>;
  /** The `import()` of Node.js, in the folder of the bundle. */
  readonly importNatively: (id: string) => Promise<Exports>;
}

/** This method is how every loader of CommonJS runs code, but it has no declared type. */
interface Script {
  _compile(
    code: string,
    name: string,
    format: "commonjs",
  ): (host: object, scopes: object) => Started;
}

export class BundledFiles {
  readonly #provided: ReadonlyMap<string, Exports>;
  readonly #files = new Map<string, BundledFile>();

  /** @param provided modules that replace the installed ones, by name */
  constructor(provided: ReadonlyMap<string, Exports>) {
    this.#provided = provided;
  }

  has(key: string): boolean {
    return this.#files.has(key);
  }

  initOf(key: string): Init | undefined {
    return this.#files.get(key)?.init;
  }

  /** How a later bundle reaches a file, if an earlier one holds it. */
  targetOf(key: string): Target | undefined {
    const namespace = this.#files.get(key)?.namespace;
    if (namespace !== undefined)
      return { way: "imported", key, hasDefault: "default" in namespace };
    return this.has(key) ? { way: "required", key } : undefined;
  }

  /** Loads a module at once, be it bundled or not. */
  require(key: string, installed: NodeJS.Require): unknown {
    const file = this.#files.get(key);
    if (file === undefined) return this.#provided.get(key) ?? installed(withoutQuery(key));
    const result = file.init();
    if (file.namespace === undefined) return result;
    if (result !== undefined && !file.bundle.hasRun)
      throw new Error(`${key} may still be loading, so use await import() instead of require()`);
    return asCommonJs(file.namespace);
  }

  /**
   * Takes in the files of a bundle, and runs none of them.
   * @returns a function that runs the import for which the bundle was made, on behalf of a module
   */
  add(
    { name, code, keys, scopes }: LocalBundle,
    importer: string,
    scopeOf: (file: string) => object,
  ): (waiter: Init) => Promise<Exports> {
    const installed = requireFrom(importer);
    // Node.js applies source maps only to modules, and keeps each map for as long as its module lives.
    const script = Object.assign(new Module(name), { filename: name, require: installed });
    const bundle = { hasRun: false };
    const files: BundledFile[] = [];
    const imported = new Map<string, Exports>();
    const host = {
      script,
      add: (init: Init, namespace?: Exports) => files.push({ init, namespace, bundle }),
      require: (key: string) => this.require(key, installed),
      initOf: (key: string): Init =>
        this.initOf(key) ?? (async () => imported.set(key, await importNatively(urlOf(key)))),
      namespaceOf: (key: string) =>
        asCommonJs(
          this.#files.get(key)?.namespace ?? imported.get(key) ?? (host.require(key) as Exports),
        ),
    };
    const start = (script as unknown as Script)._compile(code, name, "commonjs");
    const { after, importNatively } = start(
      host,
      Object.fromEntries([...scopes].map(([id, file]) => [id, scopeOf(file)])),
    );
    const entry = files.shift()!;
    for (const [at, key] of keys.entries()) this.#files.set(key, files[at]!);
    return async (waiter) => {
      await after(waiter, entry.init);
      bundle.hasRun = true;
      return entry.namespace!["all"] as Exports;
    };
  }
}

/** What the `import()` of Node.js takes for a key. */
export function urlOf(key: string): string {
  const file = withoutQuery(key);
  return path.isAbsolute(key) ? pathToFileURL(file).href + key.slice(file.length) : key;
}

/** The exports of an ES module in the form that compiled code expects of CommonJS. They stay current. */
function asCommonJs(namespace: Exports): Exports {
  const copy = Object.defineProperty({}, "__esModule", { value: true });
  for (const name of Object.getOwnPropertyNames(namespace))
    Reflect.defineProperty(copy, name, { get: () => namespace[name], enumerable: true });
  return copy;
}
