/**
 * The code of README and docs as files of a user's project: one folder a page. What a reader would
 * leave running on known ports gets free ones. Pages show how something is written; the tests that
 * run it are in `pages/`, under the name of the page.
 */
import { existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { readSnippets } from "../support/read-snippets.ts";
import type { Project } from "./project.ts";
import { guideFiles } from "./read-guide.ts";

/** Pages whose code is tested together with that of another page, in that page's folder. */
const sharedFolders: Readonly<Record<string, string>> = {
  "calling-functions": "functions",
  expiry: "functions",
  "long-work": "functions",
  "http-client": "http",
  "own-server": "http",
  grants: "identity",
  offline: "documents",
  react: "browsers",
  timers: "functions",
  versions: "functions",
  monitoring: "operations",
  "failed-work": "operations",
};

/** The packages that pages import besides this one and its peers. */
const borrowed = ["@types/react", "@types/react-dom", "better-auth", "hono", "openai", "zod"];

/** Resolves with what puts free ports in place of those that the pages name. */
export async function placeOnFreePorts(): Promise<(code: string) => string> {
  const known = ["7400", "7401", "8080", "5173"];
  const free = await pickPorts(known.length);
  const anyKnown = new RegExp(known.join("|"), "g");
  return (code) => code.replaceAll(anyKnown, (port) => String(free[known.indexOf(port)]));
}

/** Returns the folder `pages` of the project, with the public type tests beside the pages. */
export async function writePages(project: Project): Promise<string> {
  const place = await placeOnFreePorts();
  const docs = readdirSync(path.join(repositoryRoot, "docs"))
    // The declarations of Better Auth compile only with `skipLibCheck`, so its page has a test of its own.
    .filter((name) => name.endsWith(".md") && name !== "better-auth.md")
    .map((name) => `docs/${name}`);
  for (const page of ["README.md", ...docs]) writePage(project, page, place);
  project.write("pages/guide", guideFiles());
  const types = path.join(repositoryRoot, "test/types/entry-points.test-d.ts");
  project.copy("pages/types", [types]);
  return path.join(project.folder, "pages");
}

/** Returns the folder of one page, with what `pages/` has for it. @param place from `placeOnFreePorts` */
export function writePage(project: Project, page: string, place: (code: string) => string): string {
  for (const name of borrowed) {
    const link = path.join(project.folder, "node_modules", name);
    mkdirSync(path.dirname(link), { recursive: true });
    if (!existsSync(link)) symlinkSync(path.join(repositoryRoot, "node_modules", name), link);
  }
  const tests = path.join(import.meta.dirname, "pages", path.basename(page));
  const sources = [path.join(repositoryRoot, page), ...(existsSync(tests) ? [tests] : [])];
  const files = sources
    .flatMap(readSnippets)
    // Excerpts of the ticket shop need Next.js. `test/docs` compares them with their files.
    .filter(({ name }) => !name.includes("/"))
    .map(({ name, code }) => [name, place(code)] as const);
  const pageName = path.basename(page, ".md");
  return project.write(`pages/${sharedFolders[pageName] ?? pageName}`, Object.fromEntries(files));
}
