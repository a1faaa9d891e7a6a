/** Reads a folder of `examples`, which a template copies into a new project. */
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { packageFolder } from "../own-package.ts";

/** What appears if somebody runs an example in place. Hidden files such as `.env` hold secrets. */
const leftover = /^(\..*|data|dist|node_modules)$/;

/** Returns the text of each file, by its path within the example. */
export function exampleFiles(example: string): Record<string, string> {
  const root = fileURLToPath(new URL(`examples/${example}`, packageFolder));
  const filesIn = (folder: string): [name: string, text: string][] =>
    readdirSync(path.join(root, folder), { withFileTypes: true })
      .filter(({ name }) => !leftover.test(name))
      .flatMap((entry) => {
        const name = folder + entry.name;
        if (entry.isDirectory()) return filesIn(`${name}/`);
        return [[name, readFileSync(path.join(root, name), "utf8")]];
      });
  return Object.fromEntries(filesIn(""));
}
