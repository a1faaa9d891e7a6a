/** Makes a bundle contain the files that `dev` and `start` load. */
import path from "node:path";
import type { Plugin } from "esbuild";
import { isOwn, resolutionsOf, serverOnly } from "../../platform/node/project-loader.ts";

/**
 * An esbuild plugin for the imports that `paths` match, because esbuild follows no `references`.
 * If an installed package matches too, esbuild's choice stands, because deployed projects rely on it.
 */
export const projectImports: Plugin = {
  name: "project",
  setup(build) {
    build.onResolve({ filter: /^[^./]/, namespace: "file" }, async (request) => {
      const { path: id, importer, kind, resolveDir } = request;
      if (id === serverOnly) return { path: id, namespace: "empty" };
      if (!isOwn(importer)) return undefined;
      const { mapped, installed } = resolutionsOf(id, importer);
      if (mapped === undefined || mapped === installed) return undefined;
      if (installed === undefined) return { path: path.resolve(mapped) };
      const chosen = await build.resolve(id, { kind, resolveDir, namespace: "own choice" });
      if (!isOwn(mapped) || chosen.path !== path.resolve(mapped)) return undefined;
      const text = `"${id}" is bundled from ${mapped}, but dev and start load the installed package: rename one of them`;
      return { warnings: [{ text }] };
    });
    build.onLoad({ filter: /./, namespace: "empty" }, () => ({ contents: "" }));
  },
};
