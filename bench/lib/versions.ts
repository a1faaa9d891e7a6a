/**
 * The versions of the product that benches compare, as `--against` does. A program of the bench is bundled once
 * for each, and then gets that version wherever it imports the product.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";

/** The working tree, the commit that it is compared with, or the tree without `node/specimens.ts`. */
export type Version = "tree" | "baseline" | "without-specimens";

/** The folder is inside the checkout, so both versions use today's packages. */
const folder = path.join(repositoryRoot, ".cache", "versions");

/** @throws Error with what git says of a commit that it does not know */
export async function buildVersions(commit: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = path.join(folder, "src.tar");
  execFileSync("git", ["archive", "-o", archive, "--end-of-options", commit, "src", "scripts"], {
    cwd: repositoryRoot,
    stdio: "pipe",
  });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  await compile(folder, "baseline");
  await compile(repositoryRoot, "tree");
}

/** Returns the path of a program's bundle. Without a version, the bundle contains this tree. */
export async function programOf(file: string, version: Version | undefined): Promise<string> {
  const plugin = version === "without-specimens" ? withoutSpecimens : version && importing(version);
  const [program] = await bundle([file], repositoryRoot, plugin);
  return program!;
}

/** Compiles file by file, and then bundles the files if that version's package does. */
async function compile(root: string, version: Version): Promise<void> {
  const source = path.join(root, "src");
  const outdir = path.join(folder, version);
  const keepImports: Plugin = {
    name: "keep imports",
    setup: (hooks) =>
      hooks.onResolve({ filter: /./ }, ({ kind, path: file }) =>
        kind === "entry-point" ? undefined : { path: file.replace(/\.ts$/, ".js"), external: true },
      ),
  };
  await build({
    entryPoints: readdirSync(source, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts"))
      .map((file) => path.join(source, file)),
    outdir,
    tsconfig: path.join(repositoryRoot, "tsconfig.json"),
    plugins: [keepImports],
    // Plugins see imports only while bundling.
    bundle: true,
    format: "esm",
    target: "node26",
    logLevel: "silent",
  });
  const bundler = path.join(root, "scripts", "bundle.mjs");
  if (existsSync(bundler)) execFileSync(process.execPath, [bundler, outdir], { stdio: "pipe" });
}

const withoutSpecimens: Plugin = {
  name: "without-specimens",
  setup(hooks) {
    const namespace = "no-specimens";
    hooks.onResolve({ filter: /\/node\/specimens\.ts$/ }, () => ({ path: namespace, namespace }));
    hooks.onLoad({ filter: /./, namespace }, () => ({
      contents: "export function keepSpecimens() {}",
    }));
  },
};

function importing(version: Version): Plugin {
  return {
    name: version,
    setup: (hooks) =>
      hooks.onResolve({ filter: /^latticework(\/|$)|\/src\/entry\// }, ({ path: name }) => {
        const entry = name === "latticework" ? "main" : path.basename(name, ".ts");
        const file = path.join(folder, version, "entry", `${entry}.js`);
        return { path: pathToFileURL(file).href, external: true };
      }),
  };
}
