/** The files of a new project. */
import { pasteable } from "../pasteable.ts";

/** What one kind of project adds to what all have. */
export interface Template {
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: readonly string[];
  /** The development dependencies. */
  readonly tools: readonly string[];
  /** The versions of packages that Latticework does not use itself. */
  readonly versions?: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<string, string>>;
  /** More lines for `.gitignore`. */
  readonly ignored?: string;
  /** The shell command that runs the project, if npm has installed it. */
  readonly command: string;
}

export const functionsFile = `/** Each key, such as cart/alice, has a state of its own, which lives beside this code. */
import { crdt, defineFunction } from "latticework";

export const cart = defineFunction({
  whenSplit: "serve", // additions merge, so both sides of a split network can take them
  state: { items: crdt.map(crdt.counter()) },
  handlers: {
    add(ctx, item = "tea") {
      ctx.state.items.at(item).add(1);
      return ctx.state.items.at(item).value;
    },
  },
  queries: {
    items: (ctx) => Object.fromEntries(ctx.state.items.entries()),
  },
});
`;

export const clientFile = `/** Calls the functions from another program: npm run client */
import { connect } from "latticework/client";
import type * as functions from "./functions.ts";

// One node that answers is enough.
const nodes = ["ws://127.0.0.1:7400", "ws://127.0.0.1:7401", "ws://127.0.0.1:7402"];
const client = await connect<typeof functions>({ nodes });
const alice = client.get("cart", "alice");
await alice.add("coffee");
console.log(await alice.items());
await client.close();
`;

/**
 * The `tsconfig.json` of a new project. With it, `npx tsc` writes the JavaScript that `start` runs
 * to `dist`.
 */
export const typescriptFile = `{
  "compilerOptions": {
    "module": "NodeNext",
    "target": "ES2025",
    "lib": ["ES2025", "ESNext.Disposable"],
    "types": ["node"],
    "strict": true,
    "skipLibCheck": true,
    "rewriteRelativeImportExtensions": true,
    "rootDir": ".",
    "outDir": "dist"
  }
}
`;

export const ignoreFile = `node_modules/
dist/
/data/
/latticework-data/
.env
`;

export function plainTemplate(): Template {
  return {
    scripts: { dev: "latticework dev functions.ts", client: "jiti client.ts", build: "tsc" },
    dependencies: [],
    tools: [],
    files: {
      "functions.ts": functionsFile,
      "client.ts": clientFile,
      "tsconfig.json": typescriptFile,
    },
    command: pasteable(["dev", "functions.ts"]),
  };
}
