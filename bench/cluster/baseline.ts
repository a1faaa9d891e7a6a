/** `npm run bench -- --against COMMIT`: the plain call of this tree beside that of an earlier commit. */
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import type { connect } from "../../src/entry/client.ts";
import type { startNode } from "../../src/entry/node.ts";

/** What a bench needs of a version. */
export interface Product {
  readonly startNode: typeof startNode;
  readonly connect: typeof connect;
}

/** Inside the checkout, so that it finds the packages. */
const folder = path.join(repositoryRoot, ".cache/baseline");

/** Both are bundled in the same way, so that only their source differs. */
const roots = { tree: repositoryRoot, baseline: folder };

export type Version = keyof typeof roots;

/** @throws Error with what git says of a commit that it does not know */
export async function buildBaseline(commit: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = path.join(folder, "src.tar");
  execFileSync("git", ["archive", "-o", archive, commit, "src"], {
    cwd: repositoryRoot,
    stdio: "pipe",
  });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  const contents = 'export { startNode } from "./node.ts"; export { connect } from "./client.ts";';
  const { build } = await import("esbuild");
  for (const [version, root] of Object.entries(roots)) {
    await build({
      stdin: { contents, resolveDir: path.join(root, "src/entry") },
      outfile: path.join(folder, `${version}.mjs`),
      tsconfig: path.join(repositoryRoot, "tsconfig.json"),

      bundle: true,
      platform: "node",
      format: "esm",
      target: "node20.19",
      packages: "external",
    });
  }
}

export function loadVersion(version: Version): Promise<Product> {
  return import(pathToFileURL(path.join(folder, `${version}.mjs`)).href) as Promise<Product>;
}
