/** `init --template react`: the tracker in `examples`, as a project of its own. */
import { exampleFiles } from "./example-files.ts";
import { typescriptFile, type Template } from "./template.ts";

export function reactTemplate(): Template {
  return {
    scripts: {
      dev: "jiti dev.ts",
      test: "jiti tracker.test.ts",
      build: "tsc && vite build",
      start: "latticework start dist/functions.js",
    },
    dependencies: ["react", "react-dom", "zod"],
    tools: ["@types/react", "@types/react-dom", "@vitejs/plugin-react", "vite"],
    versions: { "@vitejs/plugin-react": "^6.4.0" },
    files: { ...exampleFiles("tracker"), "tsconfig.json": typescriptFileWithPage() },
    command: "npm run dev",
  };
}

function typescriptFileWithPage(): string {
  const plain = (JSON.parse(typescriptFile) as { compilerOptions: { lib: string[] } })
    .compilerOptions;
  const compilerOptions = { ...plain, lib: [...plain.lib, "DOM"], jsx: "react-jsx", allowJs: true };
  return `${JSON.stringify({ compilerOptions, include: ["*.ts", "server", "page"] }, undefined, 2)}\n`;
}
