import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

export default defineConfig({
  root: "page",
  plugins: [react()],
  clearScreen: false,
  // A linked copy of Latticework would otherwise bring a second React.
  resolve: { dedupe: ["react"] },
  // The nodes' code and data are not served.
  server: { fs: { allow: [".", "../node_modules"] } },
  build: { outDir: "../dist/public", emptyOutDir: true },
});
