/**
 * Packs a file of functions with all that it imports. The result has no `import` or `export` left: it is
 * the body of an async function, which gets the rest from `latticeworkHost`
 * (`features/deploy/load-bundle.ts`).
 */
import { existsSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import path from "node:path";
import type * as Esbuild from "esbuild";
import { UsageError } from "../usage-error.ts";

/** Nodes have these, and there must be only one copy of each. */
const ofHost = ["latticework", "yjs"];

/**
 * @param external packages that are installed on the nodes
 * @throws UsageError that says what is wrong with the file
 */
export async function bundleOf(file: string, external: readonly string[]): Promise<string> {
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}`);
  const esbuild = await loadEsbuild();
  const entry = JSON.stringify(path.resolve(file));
  try {
    const { outputFiles } = await esbuild.build({
      stdin: {
        contents: `import * as all from ${entry}; latticeworkHost.exports = all;`,
        resolveDir: process.cwd(),
      },
      ...{ bundle: true, write: false, format: "esm", platform: "node", target: "node20" },
      supported: { "import-meta": false, "dynamic-import": false },
      logLevel: "silent",
      logOverride: { "empty-import-meta": "error" },
      plugins: [hostModules([...ofHost, ...external])],
    });
    return outputFiles[0]!.text;
  } catch (error) {
    const { errors } = error as Partial<Esbuild.BuildFailure>;
    if (errors === undefined) throw error;
    throw new UsageError(`${file} cannot be bundled:\n${errors.map(problemOf).join("\n")}`);
  }
}

function hostModules(packages: readonly string[]): Esbuild.Plugin {
  const isOfHost = (name: string): boolean =>
    isBuiltin(name) || packages.some((each) => name === each || name.startsWith(`${each}/`));
  return {
    name: "host",
    setup(build) {
      build.onResolve({ filter: /^[^./]/ }, ({ path: name }) =>
        isOfHost(name) ? { path: name, namespace: "host" } : undefined,
      );
      build.onLoad({ filter: /./, namespace: "host" }, ({ path: name }) => ({
        contents: `module.exports = latticeworkHost.require(${JSON.stringify(name)});`,
      }));
    },
  };
}

function problemOf({ id, text, location }: Esbuild.Message): string {
  const place = location === null ? "" : `${location.file}:${location.line}: `;
  const needsFiles = id === "empty-import-meta" || text.includes('".node"');
  if (!needsFiles) return `  ${place}${text}`;
  const what = id === "empty-import-meta" ? "import.meta" : "a native addon";
  const name = /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(location?.file ?? "")?.[1];
  const way =
    name === undefined
      ? "name files by their paths on the nodes, or use a rolling restart"
      : `install ${name} on the nodes, and add --external ${name}`;
  return `  ${place}deployed code has no files of its own, so it cannot use ${what}: ${way}`;
}

/** Beside this package, or else in the user's project. */
async function loadEsbuild(): Promise<typeof Esbuild> {
  try {
    return await import("esbuild");
  } catch {
    try {
      return createRequire(path.resolve("package.json"))("esbuild") as typeof Esbuild;
    } catch {
      throw new UsageError("deploy bundles your code with esbuild: npm install --save-dev esbuild");
    }
  }
}
