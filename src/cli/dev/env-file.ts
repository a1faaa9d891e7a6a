/** Reads `.env` and `.env.local` into `process.env`, and can read them again after a change. */
import { parseEnv } from "node:util";
import { readTextFile } from "../text-file.ts";
import { UsageError } from "../usage-error.ts";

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
  load(): void {
    const [shared, local = {}] = this.paths.map((path) => parseEnv(this.#text(path)));
    for (const name of this.#names) Reflect.deleteProperty(this.#environment, name);
    const values = { ...shared, ...local, ...this.#environment };
    for (const [name, text = ""] of Object.entries(local))
      local[name] = expanded(text, { ...values, [name]: undefined });
    const variables = Object.entries({ ...shared, ...local });
    const added = variables.filter(([name]) => this.#environment[name] === undefined);
    for (const [name, value] of added) this.#environment[name] = value;
    this.#names = added.map(([name]) => name);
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

/** Replaces `$NAME`, `${NAME}`, `${NAME:-default}` and `\$`, as the frameworks do that share the file. */
function expanded(text: string, values: NodeJS.ProcessEnv): string {
  return text.replace(/\\\$|\$\w+|\$\{\w+(?::-[^}]*)?\}/g, (found) => {
    const [, name, fallback = ""] = /(\w+)(?::-(.*)\})?/s.exec(found) ?? [];
    if (name === undefined) return "$";
    const { [name]: value = "", ...others } = values;
    return expanded(value || fallback, others);
  });
}
