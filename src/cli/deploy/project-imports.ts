/** Makes a bundle contain the files that `dev` and `start` load. */
import path from "node:path";
import type { Plugin } from "esbuild";
import { isOwn, resolutionsOf, serverOnly } from "../../platform/node/project-loader.ts";

/**
 * An esbuild plugin for the imports that `paths` match. By itself, esbuild follows no `references`,
 * and prefers `paths` to an installed package.
 */
export const projectImports: Plugin = {
  name: "project",
  setup(build) {
    build.onResolve({ filter: /^[^./]/, namespace: "file" }, ({ path: id, importer }) => {
      if (id === serverOnly) return { path: id, namespace: "empty" };
      if (!isOwn(importer)) return undefined;
      const { mapped, installed = mapped } = resolutionsOf(id, importer);
      if (mapped === undefined || installed === undefined) return undefined;
      const text = `"${id}" is the installed package, as under dev and start, and not ${mapped}`;
      const isAmbiguous = installed !== mapped && isOwn(mapped);
      return { path: path.resolve(installed), warnings: isAmbiguous ? [{ text }] : [] };
    });
    build.onLoad({ filter: /./, namespace: "empty" }, () => ({ contents: "" }));
  },
};
