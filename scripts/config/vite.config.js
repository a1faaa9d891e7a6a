/** Builds `src/console` into the two files that `src/gateway/console-route.ts` serves. */
import path from "node:path";
import { defineConfig } from "vite";

const root = path.resolve(import.meta.dirname, "../..");

export default defineConfig({
  root,
  logLevel: "warn",
  publicDir: false,
  build: {
    outDir: "dist/console",
    emptyOutDir: true,
    modulePreload: false,
    // Preact and uPlot are shipped inside the script.
    license: { fileName: "licenses.md" },
    rollupOptions: {
      input: { "latticework-console": path.join(root, "src/console/main.tsx") },
      output: { entryFileNames: "[name].js", assetFileNames: "[name][extname]" },
    },
  },
});
