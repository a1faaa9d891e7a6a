/**
 * The code at the top of a bundle that reaches files and packages on the node. It travels in the bundle
 * and needs only `latticeworkHost.require`, so nodes of every version can run it.
 */

/**
 * Defines `latticeworkFileAt(name)`, which returns what Node.js would give a module at that path in the
 * node's working directory, and `latticeworkImports`, the external packages that have been imported.
 * It also gives the bundle's `require` the properties `cache` and `extensions`.
 */
export const prelude = String.raw`
{
  const { cache, extensions } = latticeworkHost.require("node:module").createRequire(globalThis.process.execPath);
  Object.assign(latticeworkHost.require, { cache, extensions });
}
const latticeworkImports = {};
const latticeworkFileAt = (name) => {
  const [path, Module, util] = ["node:path", "node:module", "node:util"].map(latticeworkHost.require);
  const filename = path.resolve(name);
  const installed = Module.createRequire(filename);
  const isShared = (id) => /^(latticework(\/|$)|yjs$)/.test(id);
  const find = (id) => { try { return installed.resolve(id); } catch {} };
  const require = (id) => (isShared(id) || !find(id) ? latticeworkHost.require(id) : installed(id));
  const withDefault = (exports) => ({ ...exports, default: exports });
  const importSync = (id) => {
    const exports = require(id);
    return util.types.isModuleNamespaceObject(exports) ? exports : withDefault(exports);
  };
  // Only code that Node.js has loaded as a module may call import().
  const importer = new Module(filename);
  importer._compile("exports.load = (id, options) => import(id, options);", filename);
  const importAsync = async (id, options) => {
    if (isShared(id)) return importSync(id);
    try {
      const namespace = await importer.exports.load(id, options);
      const isCommonJs = namespace.default && installed.cache[find(id)]?.exports === namespace.default;
      return isCommonJs ? { ...namespace, ...withDefault(namespace.default) } : namespace;
    } catch (error) {
      // TypeScript that compiles to CommonJS may import whatever require() finds.
      if (/^ERR_(MODULE|PACKAGE|IMPORT|UNSUPPORTED|UNKNOWN)_/.test(error?.code) && find(id)) return importSync(id);
      throw error;
    }
  };
  const dirname = path.dirname(filename);
  return { filename, dirname, require, resolve: installed.resolve, import: importAsync, importSync };
};`;
