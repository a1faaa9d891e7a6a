/** Leaves out of a bundle the modules that the node provides. */
import { isBuiltin } from "node:module";
import type { Plugin } from "esbuild";
import { importsLikeNode } from "../../loader/project-files.ts";

/** Packages that the node provides to bundles, because only one copy of each may be loaded. */
const shared = ["latticework", "yjs"];
/** This entry holds only ordinary functions, so it is deployed with the code that uses it. */
const library = "latticework/better-auth";

/**
 * An esbuild plugin that keeps the modules provided by the node out of the bundle.
 * @param external packages that are installed on the nodes
 * @param mayAwait whether to load them with `await import()` instead of `require()`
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
        if (isBuiltin(name) || (isIn(shared, name) && name !== library))
          return { path: name, namespace: "host" };
        if (!isIn(external, name)) return undefined;
        if (kind === "require-call") return { path: name, namespace: "host" };
        return {
          path: name,
          namespace: importsLikeNode(importer) ? "host-import" : "host-interop",
        };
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
 * Generators of the stub modules that replace a module provided by the node, by esbuild namespace.
 * An import needs three stubs: only an ES module can await and choose its default export, and only
 * CommonJS can export names that are unknown at build time.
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
