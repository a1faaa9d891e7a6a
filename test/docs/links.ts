/** Finds and checks the relative links of Markdown pages, in the repository or in the installed package. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

export interface Link {
  readonly page: string;
  /** The linked file. Like `page`, it is relative to the root. */
  readonly target: string;
  readonly anchor: string | undefined;
}

export function linksIn(root: string, page: string): Link[] {
  const text = readProse(path.join(root, page)).replaceAll(/(?<!\\)(`+).+?\1/g, "");
  const addresses = text.match(/(?<=(?<!\\)\]\(|<img src=")(?!https?:)[^)"]+/g) ?? [];
  return addresses.map((address) => {
    const [file = "", anchor] = address.split("#");
    return { page, target: file === "" ? page : path.posix.join(page, "..", file), anchor };
  });
}

export function isBroken(root: string, { target, anchor }: Link): boolean {
  const file = path.join(root, target);
  return !existsSync(file) || (anchor !== undefined && !anchorsIn(file).has(anchor));
}

/** The anchors that GitHub derives from a page's headings. */
function anchorsIn(file: string): Set<string> {
  const text = readProse(file);
  const anchors = new Set<string>();
  for (const heading of text.match(/(?<=^#+ ).*/gm) ?? []) {
    const slug = heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
      .replaceAll(" ", "-");
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** Reads a page without its code blocks. */
function readProse(file: string): string {
  return readFileSync(file, "utf8").replaceAll(/^ *```[\s\S]*?^ *```$/gm, "");
}
