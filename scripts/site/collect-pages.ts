/**
 * Finds the pages of the site by following links from the README. A folder's `README.md` becomes its
 * `index.md`, and a linked source file becomes a page that shows its code.
 */
import { readFileSync } from "node:fs";
import path from "node:path";

/** Matches code, which is passed over, or captures the path of a relative link or image. */
const codeOrLink =
  /^ *```[^]*?^ *```$|(?<!\\)`[^`\n]+`|(?<=(?<!\\)\]\(|<img src=")([^)":#]+)(?=[)"#])/gm;

/** The languages that cannot be told from a file's extension. */
const languages: Readonly<Record<string, string>> = {
  Dockerfile: "docker",
  conf: "ini",
  env: "ini",
  service: "ini",
  socket: "ini",
};

/** Returns the content of each file of the site, by its path. */
export function collectPages(root: string): Map<string, string | Buffer> {
  const pages = new Map<string, string | Buffer>();
  const files = new Set(["README.md"]);
  for (const file of files) {
    const content = readFileSync(path.join(root, file));
    const follow = (match: string, target: string | undefined): string => {
      if (target === undefined) return match;
      files.add(path.posix.join(file, "..", target));
      // Vite bundles an image only if its path begins with a dot.
      return isImage(target) ? `./${target}` : pageOf(target);
    };
    if (isImage(file)) pages.set(file, content);
    else if (!file.endsWith(".md")) pages.set(pageOf(file), listingOf(file, content.toString()));
    else pages.set(pageOf(file), content.toString().replaceAll(codeOrLink, follow));
  }
  return pages;
}

function isImage(file: string): boolean {
  return file.endsWith(".png");
}

function pageOf(file: string): string {
  // VitePress would take the page of the type `Index` for its folder's index.
  if (path.posix.basename(file) === "Index.md") return file.replace(/\.md$/, "-type.md");
  if (file.endsWith(".md")) return file.replace(/(?<=^|\/)README\.md$/, "index.md");
  return `${file.replace(/\.(?=\w+$)/, "-")}.md`;
}

function listingOf(file: string, code: string): string {
  const ending = file.split(/[./]/).at(-1)!;
  const fence = "`````";
  const listing = `${fence}${languages[ending] ?? ending}\n${code}${fence}`;
  return `---\nsearch: false\n---\n\n# ${file}\n\n${listing}\n`;
}
