import { Module } from "node:module";

/**
 * Returns Node's own `require` for a file, also inside an application's bundle. Bundlers rewrite
 * calls of a `createRequire` that is imported by name.
 */
export function requireFrom(file: string): NodeJS.Require {
  return Module.createRequire(file);
}
