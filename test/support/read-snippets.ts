/**
 * The code of a Markdown page, as files. A block of TypeScript begins with its file's name in a
 * comment (`// client.ts`), so that what a reader copies has a name, blocks of one page can import
 * each other, and no block escapes the tests.
 */
import { readFileSync } from "node:fs";

export interface Block {
  readonly language: string;
  /** What follows the language on the opening line. */
  readonly mark: string;
  /** The file that the first line names, such as `client.ts`. */
  readonly name: string | undefined;
  readonly code: string;
}

const fence = /^```(\w*) ?(.*)\n([\s\S]*?)^```$/gm;
const title = /^ ?(?:\/\/|<!--) ([\w./()-]+\.\w+)(?: -->)?\n/;

/** All code blocks of the page, in order. @throws for TypeScript or a diff without a name */
export function readBlocks(file: string): Block[] {
  const matches = [...readFileSync(file, "utf8").matchAll(fence)];
  return matches.map(([, language = "", mark = "", code = ""]) => {
    const name = title.exec(code)?.[1];
    if (name === undefined && /^(tsx?|diff)$/.test(language))
      throw new Error(`${file}: the first line must name the file, as in // client.ts:\n${code}`);
    return { language, mark, name, code };
  });
}

/** All TypeScript blocks of the page, in order. @throws if two have the same name */
export function readSnippets(file: string): { name: string; code: string }[] {
  const blocks = readBlocks(file).filter(({ language }) => /^tsx?$/.test(language));
  return blocks.map(({ name = "", code }, index) => {
    if (blocks.findIndex((other) => other.name === name) < index)
      throw new Error(`${file}: there are two blocks named ${name}`);
    return { name, code };
  });
}
