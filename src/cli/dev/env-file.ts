/** Reads `.env` and `.env.local` into `process.env`, and can read them again after a change. */
import { dirname } from "node:path";
import { parseEnv } from "node:util";
import { parse } from "dotenv";
import { readTextFile } from "../text-file.ts";
import { UsageError } from "../usage-error.ts";
import { differencesFromNext } from "./next-env.ts";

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
    const [sharedText = "", localText = ""] = this.paths.map((path) => this.#text(path));
    // Projects rely on how Node.js reads `.env`, so `dotenv` only adds the variables that it loses.
    const shared = { ...parse(sharedText), ...parseEnv(sharedText) };
    const local = parse(localText);
    for (const name of this.#names) Reflect.deleteProperty(this.#environment, name);
    const values = { ...shared, ...local, ...this.#environment };
    for (const [name, text] of Object.entries(local))
      local[name] = expanded(text, { ...values, [name]: undefined });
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

  /** Names the files and variables that the last `load` has read otherwise than Next.js would. */
  differencesFromNext(): readonly string[] {
    const variables = { ...this.#environment };
    const given = Object.entries(variables).filter(([name]) => !this.#names.includes(name));
    return differencesFromNext(dirname(this.paths[0]!), Object.fromEntries(given), variables);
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
  // Each default that has begun is kept here, with the text before it, until its brace closes.
  const open: { before: string; token: string }[] = [];
  const valueOf = (token: string): string => {
    const { [/\w+/.exec(token)![0]]: value = "", ...others } = values;
    return expanded(value, others);
  };
  let result = "";
  for (const [token] of text.matchAll(/\\\$|\$\w+|\$\{\w+(?:\}|:-)|./gs)) {
    const closed = token === "}" ? open.pop() : undefined;
    if (closed !== undefined) result = closed.before + (valueOf(closed.token) || result);
    else if (token.endsWith(":-")) {
      open.push({ before: result, token });
      result = "";
    } else result += /^\$./.test(token) ? valueOf(token) : token.slice(-1);
  }
  return open.map(({ before, token }) => before + token).join("") + result;
}
