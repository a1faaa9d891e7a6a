/**
 * Builds and packs the package as a release would, in a folder of its own: others may be reading
 * `dist/`. What `npm test` has just built there may be taken, but for what is left of files whose
 * source is gone.
 */
import { cpSync, existsSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { needsBuild, needsDocs } from "../../scripts/launch/staleness.mjs";
import { runNode, runNpm } from "../support/run-command.ts";

const compiler = path.join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
const vite = path.join(repositoryRoot, "node_modules/vite/bin/vite.js");
/** The committed files that npm takes from the root. */
export const packedRootFiles = ["package.json", "README.md", "CHANGELOG.md", "LICENSE"];

export interface Tarball {
  /** Its name in the folder that was packed. */
  readonly name: string;
  /** Paths inside. */
  readonly files: readonly string[];
}

/**
 * Packs into `folder`, which must be empty.
 * @param anew builds although `dist/` is no older than the sources
 */
export async function pack(folder: string, anew: boolean): Promise<Tarball> {
  if (needsDocs(repositoryRoot)) await runNpm(["run", "docs"], { cwd: repositoryRoot });
  for (const name of [...packedRootFiles, "llms.txt", "docs", "examples"])
    cpSync(path.join(repositoryRoot, name), path.join(folder, name), { recursive: true });
  const outDir = path.join(folder, "dist");
  if (anew || needsBuild(repositoryRoot)) {
    await runNode([compiler, "-p", "src", "--outDir", outDir], { cwd: repositoryRoot });
    await runNode(["scripts/bundle.mjs", outDir], { cwd: repositoryRoot });
    const args = ["--config", "scripts/config/vite.config.js", "--outDir", `${outDir}/console`];
    await runNode([vite, "build", ...args], { cwd: repositoryRoot });
  } else copyBuild(outDir);
  const printed = await runNpm(["pack", "--ignore-scripts", "--json"], { cwd: folder });
  const [packed] = JSON.parse(printed) as { filename: string; files: { path: string }[] }[];
  if (packed === undefined) throw new Error(`npm pack made no tarball in ${folder}`);
  const files = packed.files.map((file) => file.path);
  return { name: packed.filename, files };
}

/** Copies `dist/`, but no declarations whose source is gone. */
function copyBuild(outDir: string): void {
  const [dist, src] = ["dist", "src"].map((name) => path.join(repositoryRoot, name));
  const filter = (file: string): boolean =>
    !file.endsWith(".d.ts") ||
    existsSync(path.join(src!, path.relative(dist!, file).replace(/\.d\.ts$/, ".ts")));
  cpSync(dist!, outDir, { recursive: true, filter });
}
