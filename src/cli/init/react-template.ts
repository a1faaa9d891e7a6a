/** `init --template react`: the tracker in `examples`, as a project of its own. */
import { readdirSync, readFileSync } from "node:fs";
import { packageFolder } from "../own-package.ts";
import { typescriptFile, type Template } from "./template.ts";

const source = new URL("examples/tracker/", packageFolder);

export function reactTemplate(): Template {
  const names = ["", "server/", "page/"].flatMap((folder) =>
    readdirSync(new URL(folder, source), { withFileTypes: true })
      // If somebody has run the example in place, its `.env` holds secrets.
      .filter((entry) => entry.isFile() && !entry.name.startsWith("."))
      .map((entry) => folder + entry.name),
  );
  return {
    scripts: {
      dev: "jiti dev.ts",
      test: "jiti tracker.test.ts",
      build: "tsc && vite build",
      start: "latticework start dist/functions.js",
    },
    dependencies: ["react", "react-dom", "zod"],
    tools: ["@types/react", "@types/react-dom", "@vitejs/plugin-react", "vite"],
    versions: { "@vitejs/plugin-react": "^5.2.0" },
    files: {
      ...Object.fromEntries(
        names.map((name) => [name, readFileSync(new URL(name, source), "utf8")]),
      ),
      "tsconfig.json": typescriptFileWithPage(),
    },
    command: "npm run dev",
  };
}

function typescriptFileWithPage(): string {
  const plain = (JSON.parse(typescriptFile) as { compilerOptions: { lib: string[] } })
    .compilerOptions;
  const compilerOptions = { ...plain, lib: [...plain.lib, "DOM"], jsx: "react-jsx", allowJs: true };
  return `${JSON.stringify({ compilerOptions, include: ["*.ts", "server", "page"] }, undefined, 2)}\n`;
}
