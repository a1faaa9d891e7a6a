/** Reads a `.env` file into `process.env`, and can read it again after it changes. */
import { parseEnv } from "node:util";
import { readTextFile } from "../text-file.ts";
import { UsageError } from "../usage-error.ts";

export class EnvFile {
  readonly path: string;
  readonly #environment: NodeJS.ProcessEnv;
  /** The names of the environment variables that were set from the `.env` file. */
  #names: readonly string[] = [];

  constructor(path: string, environment = process.env) {
    this.path = path;
    this.#environment = environment;
  }

  /**
   * Reads the file into the environment. Variables that were set elsewhere keep their values.
   * @throws UsageError if the file cannot be read
   */
  load(): void {
    const variables = Object.entries(parseEnv(this.#text()));
    for (const name of this.#names) Reflect.deleteProperty(this.#environment, name);
    const added = variables.filter(([name]) => this.#environment[name] === undefined);
    for (const [name, value] of added) this.#environment[name] = value;
    this.#names = added.map(([name]) => name);
  }

  #text(): string {
    try {
      return readTextFile(this.path);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      // A folder of this name is usually Python's.
      if (code === "ENOENT" || code === "EISDIR") return "";
      throw new UsageError(`${this.path} cannot be read: ${message}`);
    }
  }
}
