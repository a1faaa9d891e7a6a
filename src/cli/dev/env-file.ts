/**
 * Reads `.env` and `.env.local` into `process.env`, and can read them again after a change. A `$` is
 * never expanded, because passwords and their hashes contain it.
 */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { parse } from "dotenv";
import { readTextFile } from "../../platform/node/text-file.ts";
import { UsageError } from "../usage-error.ts";

/** The names of the variables that get their values from `.env.local`. */
export interface LocalVariables {
  /** Those that have another value in `.env`. */
  readonly overriding: readonly string[];
  /** Those that `.env` lacks. */
  readonly added: readonly string[];
}

export class EnvFile {
  /** The file and its local companion, whose values win. */
  readonly paths: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  /** The names of the environment variables that were set from the files. */
  #names: readonly string[] = [];

  constructor(path: string, environment = process.env) {
    this.paths = [path, `${path}.local`];
    this.#environment = environment;
  }

  /**
   * Reads the files into the environment. Variables that were set elsewhere keep their values.
   * @throws UsageError if a file cannot be read
   */
  load(): LocalVariables {
    const [shared = {}, local = {}] = this.paths.map((path) => parse(this.#text(path)));
    for (const name of this.#names) Reflect.deleteProperty(this.#environment, name);
    const variables = Object.entries({ ...shared, ...local });
    const added = variables.filter(([name]) => this.#environment[name] === undefined);
    for (const [name, value] of added) this.#environment[name] = value;
    this.#names = added.map(([name]) => name);
    const locals = this.#names.filter((name) => Object.hasOwn(local, name));
    return {
      overriding: locals.filter(
        (name) => Object.hasOwn(shared, name) && shared[name] !== local[name],
      ),
      added: locals.filter((name) => !Object.hasOwn(shared, name)),
    };
  }

  /**
   * Names the files and variables that the last `load` has read otherwise than Next.js would. It
   * never shows a value, since that may be a secret.
   */
  differencesFromNext(): readonly string[] {
    const warnings = [`${this.paths[0]!}.development.local`, `${this.paths[0]!}.development`]
      .filter((path) => existsSync(path))
      .map((path) => `dev ignores ${basename(path)}, which Next.js reads`);
    const names = this.#names.filter((name) => /\$\{?\w|\\\$/.test(this.#environment[name] ?? ""));
    if (names.length === 0) return warnings;
    return [...warnings, `dev does not expand $ in ${names.sort().join(", ")}, but Next.js would`];
  }

  #text(path: string): string {
    try {
      return readTextFile(path);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      // A folder of this name is usually Python's.
      if (code === "ENOENT" || code === "EISDIR") return "";
      throw new UsageError(`${path} cannot be read: ${message}`);
    }
  }
}
