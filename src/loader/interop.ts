/** How an ES module of the loader sees a CommonJS module. */
import { types } from "node:util";
import type { Exports } from "./commonjs-files.ts";
import { importsLikeNode } from "./project-files.ts";

/**
 * What `import` sees of a result of `require`. As in esbuild, `default` is the whole result, unless
 * that was compiled from an ES module and the importer is not declared to be one.
 */
export function namespaceOf(exported: unknown, file: string, importer: string): Exports {
  if (types.isModuleNamespaceObject(exported)) return exported as Exports;
  const all = Object(exported) as Exports;
  const isWhole = !isCompiled(all, file) || importsLikeNode(importer);
  const namespace = Object.create(Object.getPrototypeOf(all) as object | null) as Exports;
  const names = Array.isArray(all) ? [] : Object.getOwnPropertyNames(all);
  // A namespace passes through `await`, which must not take it for the promise that it may hold.
  const hidesThen = "then" in all && typeof all["then"] === "function";
  if (hidesThen) Object.defineProperty(namespace, "then", { value: undefined });
  for (const name of new Set(["default", ...names])) {
    if (name === "then" && hidesThen) continue;
    const get = name === "default" && isWhole ? () => exported : () => all[name];
    const enumerable = name === "default" || Object.prototype.propertyIsEnumerable.call(all, name);
    Object.defineProperty(namespace, name, { get, enumerable });
  }
  return namespace;
}

function isCompiled(all: Exports, file: string): boolean {
  return all["__esModule"] === true && "default" in all && !file.endsWith(".json");
}
