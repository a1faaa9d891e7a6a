/** Leaves out of a bundle the modules that the node provides. */
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import path from "node:path";
import type { Plugin } from "esbuild";

/** Nodes have these packages, and there must be only one copy of each. */
const shared = ["latticework", "yjs"];

/**
 * @param external packages that are installed on the nodes
 * @param mayAwait whether they are loaded with `await import()`, or else with `require()`
 */
export function hostModules(external: readonly string[], mayAwait: boolean): Plugin {
  return {
    name: "host",
    setup(build) {
      build.onResolve({ filter: /^host-(load|names)$/ }, ({ path: namespace, importer }) => ({
        path: importer,
        namespace,
      }));
      build.onResolve({ filter: /^[^./]/ }, ({ path: name, kind, importer }) => {
        if (isBuiltin(name) || isIn(shared, name)) return { path: name, namespace: "host" };
        if (!isIn(external, name)) return undefined;
        if (kind === "require-call") return { path: name, namespace: "host" };
        return { path: name, namespace: isEsModule(importer) ? "host-import" : "host-interop" };
      });
      for (const [namespace, textOf] of Object.entries(standIns(mayAwait))) {
        build.onLoad({ filter: /./, namespace }, ({ path: name }) => ({
          contents: textOf(JSON.stringify(name)),
        }));
      }
    },
  };
}

/**
 * The modules that stand in for one of the node's, by esbuild namespace. An import takes three: only an
 * ES module can await and choose its default export, and only CommonJS can export names that are not
 * known yet.
 */
function standIns(mayAwait: boolean): Record<string, (quotedName: string) => string> {
  const root = 'latticeworkFileAt("package.json")';
  const load = mayAwait ? `await ${root}.import` : `${root}.importSync`;
  const reexport = 'import { main } from "host-load"; export * from "host-names";';
  return {
    host: (name) => `module.exports = latticeworkHost.require(${name});`,
    "host-load": (name) => `const all = latticeworkImports[${name}] = ${load}(${name});
      export const main = "default" in all ? all.default : all;`,
    "host-names": (name) => `module.exports = latticeworkImports[${name}];`,
    "host-import": () => `${reexport} export default main;`,
    // This is how TypeScript imports when it compiles to CommonJS.
    "host-interop": () => `${reexport} export default main?.__esModule ? main.default : main;`,
  };
}

function isIn(packages: readonly string[], name: string): boolean {
  return packages.some((each) => name === each || name.startsWith(`${each}/`));
}

/** Decides by the extension, or else by the nearest `package.json`. */
function isEsModule(file: string): boolean {
  if (/\.[cm][jt]s$/.test(file)) return /\.m[jt]s$/.test(file);
  const folder = path.dirname(file);
  const manifest = path.join(folder, "package.json");
  if (existsSync(manifest)) return /"type"\s*:\s*"module"/.test(readFileSync(manifest, "utf8"));
  return folder !== file && isEsModule(folder);
}
