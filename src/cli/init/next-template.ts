/** `init --template next`: the ticket shop in `examples`, as a project of its own. */
import { exampleFiles } from "./example-files.ts";
import type { Template } from "./template.ts";

/** Next.js rewrites a `tsconfig.json` that lacks any of the settings that it expects. */
const typescriptFile = `{
  "compilerOptions": {
    "target": "ES2025",
    "lib": ["DOM", "ESNext"],
    "types": ["node"],
    "module": "Preserve",
    "moduleResolution": "Bundler",
    "jsx": "react-jsx",
    "strict": true,
    "allowJs": false,
    "skipLibCheck": true,
    "isolatedModules": true,
    "incremental": true,
    "noEmit": true,
    "plugins": [{ "name": "next" }],
    "paths": { "@/*": ["./*"] }
  },
  "include": ["**/*.ts", "**/*.tsx", ".next/types/**/*.ts", ".next/dev/types/**/*.ts"],
  "exclude": ["node_modules"]
}
`;

const npmFile = `# Copy a package that comes from a folder, because Turbopack follows no link out of the project.
install-links=true
`;

export function nextTemplate(): Template {
  return {
    scripts: {
      dev: "jiti dev.ts dev",
      test: "tsx --test functions.test.ts shop/shop.test.ts",
      build:
        "esbuild functions.ts --bundle --packages=external --format=esm --outdir=dist && next build",
      preview: "jiti dev.ts start",
      start: "next start",
      node: "latticework start dist/functions.js",
      "remove-shop": "jiti shop/remove.ts",
    },
    dependencies: ["better-auth", "jose", "next", "react", "react-dom", "zod"],
    tools: ["@types/react", "@types/react-dom", "esbuild", "tsx"],
    versions: { next: "^16.5.3" },
    files: { ...exampleFiles("tickets"), "tsconfig.json": typescriptFile, ".npmrc": npmFile },
    ignored: ".env.local\n.next/\nnext-env.d.ts\n*.tsbuildinfo\n",
    command: "npm run dev",
  };
}
