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
import { ProjectLoader } from "../platform/node/project-loader.ts";
import { programOf, type NodeProgram } from "./node-program.ts";
import { UsageError } from "./usage-error.ts";

export class FunctionsFile {
  readonly #file: string;
  readonly #loader: ProjectLoader;

  /**
   * @param imported is called when `sources` may have grown, as by an `import()` in a handler
   * @throws UsageError if there is no such file
   */
  constructor(file: string, imported?: () => void) {
    this.#file = path.resolve(file);
    if (!existsSync(this.#file)) throw new UsageError(`there is no file ${file}`);
    const provided = {
      latticework,
      "latticework/client": client,
      "latticework/connectors": connectors,
      "latticework/http": http,
      "latticework/node": node,
    };
    this.#loader = new ProjectLoader(this.#file, { provided, isCached: true, imported });
  }

  /** The user's own files that were read since the last load began. */
  get sources(): readonly string[] {
    return this.#loader.sources;
  }

  /** Whether a file or package that the last load could not find now exists. */
  get hasFoundMissing(): boolean {
    return this.#loader.hasFoundMissing;
  }

  /**
   * Loads or reloads the functions file and the user's files that it imports.
   * @throws UsageError that says what is wrong with the file
   */
  async load(): Promise<NodeProgram> {
    const exported = await this.#loader.load().catch((error: unknown) => {
      throw new UsageError(`${this.#file} cannot be loaded: ${reasonOf(error)}`);
    });
    return programOf(this.#file, exported);
  }
}

/** An error's message, followed by the first stack frame that is in a user's file. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const place = error.stack
    ?.split("\n")
    .find((line) => /^\s+at (?!.*(?:node:|file:|node_modules|<anonymous>\)))/.test(line));
  return place === undefined ? error.message : `${error.message}\n${place}`;
}
