/**
 * Loads and reloads a user's file of functions. Imports of `latticework` resolve to the running
 * copy of this package, so the file also loads in a folder where nothing is installed.
 */
import { existsSync } from "node:fs";
import path from "node:path";
import * as latticework from "latticework";
import * as client from "latticework/client";
import * as connectors from "latticework/connectors";
import * as http from "latticework/http";
import * as node from "latticework/node";
import { isOwn } from "../loader/project-files.ts";
import { ProjectLoader, type LoaderOptions } from "../loader/project-loader.ts";
import { requireFrom } from "../platform/node/require-from.ts";
import { programOf, type NodeProgram } from "./node-program.ts";
import { UsageError } from "./usage-error.ts";

const provided = {
  latticework,
  "latticework/client": client,
  "latticework/connectors": connectors,
  "latticework/http": http,
  "latticework/node": node,
};

const { cache } = requireFrom(import.meta.url);

export class FunctionsFile {
  readonly #file: string;
  readonly #options: LoaderOptions;
  /** The modules that were loaded before the user's file, which a reload leaves alone. */
  readonly #foreign = new Set(Object.keys(cache));
  #loader: ProjectLoader | undefined;

  /** @throws UsageError if there is no such file */
  constructor(file: string, listeners: Pick<LoaderOptions, "warn" | "imported"> = {}) {
    this.#file = path.resolve(file);
    if (!existsSync(this.#file)) throw new UsageError(`there is no file ${file}`);
    this.#options = { ...listeners, provided };
  }

  /** The user's own files that were read since the last load began. */
  get sources(): readonly string[] {
    return [...new Set([this.#file, ...(this.#loader?.sources ?? []), ...this.#required()])];
  }

  /** Whether a file or package that the last load could not find now exists. */
  get hasFoundMissing(): boolean {
    return this.#loader?.hasFoundMissing ?? false;
  }

  /**
   * Loads or reloads the functions file and the user's files that it imports.
   * @throws UsageError that says what is wrong with the file
   */
  async load(): Promise<NodeProgram> {
    for (const file of this.#required()) Reflect.deleteProperty(cache, file);
    this.#loader = new ProjectLoader(this.#options);
    const exported = await this.#loader.importFile(this.#file).catch((error: unknown) => {
      throw new UsageError(`${this.#file} cannot be loaded: ${reasonOf(error)}`);
    });
    return programOf(this.#file, exported);
  }

  /** The user's files in the cache of `require`, except addons, which cannot be loaded twice. */
  #required(): readonly string[] {
    const files = Object.keys(cache).filter((file) => !this.#foreign.has(file));
    return files.filter((file) => isOwn(file) && !file.endsWith(".node"));
  }
}

/** An error's message, followed by the first stack frame that is in a user's file. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const place = error.stack
    ?.split("\n")
    .find((line) =>
      /^\s+at (?!.*(?:node:|file:|node_modules|\.bundle-\d|<anonymous>\)))/.test(line),
    );
  return place === undefined ? error.message : `${error.message}\n${place}`;
}
