/** Small projects, with what the first file of each exports as `functions`, or why it is refused. */

export type Files = Readonly<Record<string, string>>;

const esm = { "package.json": `{ "type": "module" }` };
const commonJs = { "package.json": `{ "type": "commonjs" }` };
const config = (compilerOptions: object, more = {}): Files => ({
  "tsconfig.json": JSON.stringify({ compilerOptions, ...more }),
});
const alias = { paths: { "@/*": ["./*"] } };

export const paths = `{ // A comment.
  "compilerOptions": { "paths": { "@/*": ["./none/*", "./lib/*"], "both": ["./lib/a"], } } }`;
export const sources = {
  "main.ts": `import "server-only";
    import { a, A } from "@/a"; import b from "@/b"; import c from "@/c.js";
    import { a as d } from "./lib/a"; import e from "./lib/b"; import f from "./lib/c.js";
    export const functions = [a as A, b, c, d === a, e, f];`,
  "lib/a.ts": `export type A = string[]; export const a = ["a"];`,
  "lib/b/index.ts": `export default "b";`,
  "lib/c.ts": `export default "c";`,
  "node_modules/both/package.json": `{ "exports": "./main.mjs" }`,
  "node_modules/both/main.mjs": `export default "installed";`,
};
const all = [["a"], "b", "c", true, "b", "c"];

const line = `class Model { constructor(fields: object) { Object.assign(this, fields); } }
  export class Line extends Model { cents!: number; }`;
const cents = `import { Line } from "@/line"; export const functions = [String(new Line({ cents: 5 }).cents)];`;
export const decorated = `const functions: string[] = [];
  const note = (_: unknown, second: unknown) => void functions.push(typeof second);
  class Cart { @note add() {} }
  export { functions };`;
const jsx = {
  "main.mjs": `import { mail } from "./mail"; export const functions = [mail];`,
  "mail.tsx": "export const mail = <p>hello</p>;",
  "node_modules/react/jsx-runtime.js": "exports.jsx = (tag, { children }) => tag + children;",
};
/** Each run of `once.mjs` adds to the `runs` of `runs.cjs`, which Node.js and the loader share. */
const once = {
  "runs.cjs": "exports.runs = [];",
  "once.mjs": `import { runs } from "./runs.cjs"; runs.push("ran"); export { runs };`,
};
const types = {
  "types.ts": `export interface Row {} export type id = string; export const n = 1;
    type Local = 1; export type { Local };`,
  "only.ts": "export type Only = 1;",
  "all.ts": `export * from "./types"; export { Only } from "./only";`,
  "node_modules/typed/package.json": "{}",
  "node_modules/typed/index.js": "exports.value = 2;",
};
const typeImports = `import { Row, n } from "./types"; import { Only } from "./only"; import { Options, value } from "typed";
  export { id, Local, Only } from "./all"; export { Row, Options };
  export const functions = [n as Row as Only, value];`;
const noAuth = /export.* "auth"/;
const reexport = (from: string): string =>
  `export { auth } from "${from}"; export const functions = [];`;
const renamed = `// export { auth };\nexport const authenticate = () => 1; const auth = 1;`;

export const projects: Readonly<Record<string, readonly [Files, unknown]>> = {
  "inherited paths": [
    {
      ...sources,
      "package.json": "{}",
      "base.json": paths,
      "tsconfig.json": `{ "extends": "./base" }`,
    },
    all,
  ],
  "the paths of a reference": [
    {
      ...sources,
      ...esm,
      "tsconfig.app.json": paths,
      ...config({}, { files: [], references: [{ path: "./tsconfig.app.json" }] }),
    },
    all,
  ],
  "the baseUrl of jsconfig.json, with require": [
    {
      "main.js": `exports.functions = [require("lib/a").a];`,
      "src/lib/a.js": "exports.a = 1;",
      "jsconfig.json": `{ "compilerOptions": { "baseUrl": "src" } }`,
    },
    [1],
  ],
  "paths in the output of tsc": [
    {
      "dist/main.mjs": `export { functions } from "@/a";`,
      "dist/a.js": `export const functions = ["output"];`,
      "src/a.ts": `export const functions = ["source"];`,
      ...config({ outDir: "dist", paths: { "@/*": ["./src/*"] } }),
    },
    ["output"],
  ],
  "packages of a monorepo, each with its own paths": [
    {
      "app/main.ts": `import { n } from "@shop/rates"; import m from "@/n"; export const functions = [n, m];`,
      "app/n.ts": `export default "app";`,
      "app/tsconfig.json": `{ "compilerOptions": { "paths": { "@/*": ["./*"], "@shop/*": ["../*"] } } }`,
      "rates/index.ts": `export { default as n } from "@/n";`,
      "rates/n.ts": `export default "rates";`,
      "rates/tsconfig.json": JSON.stringify({ compilerOptions: alias }),
    },
    ["rates", "app"],
  ],
  "a base configuration that is not installed": [
    {
      "main.ts": cents,
      "line.ts": line,
      ...config({ ...alias, target: "ES2017" }, { extends: "@absent/base" }),
    },
    ["5"],
  ],
  "an installed server-only": [
    {
      "main.mjs": `import "server-only"; export const functions = [1];`,
      "node_modules/server-only/index.js": `throw new Error("not here");`,
    },
    [1],
  ],
  "an old compiled file beside its source": [
    {
      "main.js": `exports.functions = [require("./price").price];`,
      "price.ts": "export const price: number = 20;",
      "price.js": "exports.price = 10;",
    },
    [20],
  ],
  "class fields of the target ES2017": [
    { "main.ts": cents, "line.ts": line, ...esm, ...config({ ...alias, target: "ES2017" }) },
    ["5"],
  ],
  "class fields of the target ES2022": [
    { "main.ts": cents, "line.ts": line, ...config({ ...alias, target: "ES2022" }) },
    ["undefined"],
  ],
  "a lazy import of a barrel whose source awaits": [
    {
      "main.ts": `export const functions = [(await import("./barrel.ts")).late];`,
      "barrel.ts": `export * from "./late.ts";`,
      "late.ts": "await new Promise((resolve) => setTimeout(resolve, 20)); export const late = 1;",
    },
    [1],
  ],
  "standard decorators": [{ "main.ts": decorated, ...config({}) }, ["object"]],
  "experimental decorators": [
    { "main.ts": decorated, ...config({ experimentalDecorators: true }) },
    ["string"],
  ],
  "the metadata of decorators": [
    {
      "main.ts": `import { Pool, Row } from "./pool";
        export const functions: string[] = [];
        (Reflect as any).metadata = (key: string, types: Function[]) => () => {
          if (key === "design:paramtypes") functions.push(...types.map(({ name }) => name));
        };
        const service = () => {};
        @service class Shop { constructor(pool: Pool, row: Row, name: string) {} }`,
      "pool.ts": "export class Pool {} export interface Row {}",
      ...config({ experimentalDecorators: true, emitDecoratorMetadata: true }),
      "node_modules/typescript/index.js": `module.exports = require("node:module").createRequire(${JSON.stringify(import.meta.url)})("typescript");`,
    },
    ["Pool", "Object", "String"],
  ],
  JSX: [{ ...jsx, ...config({ jsx: "react-jsx" }) }, ["phello"]],
  "JSX that a reference configures": [
    {
      ...jsx,
      "tsconfig.app.json": `{ "compilerOptions": { "jsx": "react-jsx" } }`,
      ...config({}, { files: [], references: [{ path: "./tsconfig.app.json" }] }),
    },
    ["phello"],
  ],
  JSON: [
    {
      "main.mjs": `import a, { n } from "./a.json"; import b from "./b.json" with { type: "json" };
        export const functions = [a, n, b, (await import("./b.json")).default];`,
      "a.json": `{ "default": 1, "n": 2 }`,
      "b.json": "[3]",
    },
    [{ default: 1, n: 2 }, 2, [3], [3]],
  ],
  "enums, namespaces and await in a CommonJS package": [
    {
      "main.ts": `import { Size, Shop } from "./size"; import old = require("./old");
        export const functions = [Size.large, Shop.name, await old];`,
      "size.ts": `export const enum Size { small, large } export namespace Shop { export const name = "a"; }`,
      "old.ts": `import { Size } from "./size"; export = Size.small;`,
      ...commonJs,
    },
    [1, "a", 0],
  ],
  "packages in TypeScript, for bundlers, and with await": [
    {
      "main.mjs": `import a from "source"; import b from "loose"; import c from "slow"; import d from "built";
        export const functions = [a, b, c, d];`,
      "node_modules/source/package.json": `{ "type": "module", "exports": "./main.ts" }`,
      "node_modules/source/main.ts": "export default 1 as number;",
      "node_modules/loose/package.json": `{ "type": "module", "exports": "./main.js" }`,
      "node_modules/loose/main.js": `export { default } from "./two";`,
      "node_modules/loose/two.js": "export default 2;",
      "node_modules/slow/package.json": `{ "exports": { "import": "./main.mjs" } }`,
      "node_modules/slow/main.mjs": "export default await 3;",
      "node_modules/built/index.js": "module.exports = 4;",
      "node_modules/built/index.ts": "export default 0;",
    },
    [1, 2, 3, 4],
  ],
  ...Object.fromEntries(
    [["an ES", esm, "object"] as const, ["a CommonJS", commonJs, "number"] as const].map(
      ([name, manifest, expected]) => [
        `imports from CommonJS in ${name} package`,
        [
          {
            "main.ts": `import a from "compiled"; import b, { late } from "named"; import * as c from "named";
            export const functions = [typeof a, b.late, late, c.late];`,
            "node_modules/compiled/package.json": "{}",
            "node_modules/named/package.json": "{}",
            "node_modules/compiled/index.js": "exports.__esModule = true; exports.default = 1;",
            "node_modules/named/index.js": "Object.assign(exports, { __esModule: true, late: 2 });",
            ...manifest,
          },
          [expected, 2, 2, 2],
        ],
      ],
    ),
  ),
  "plain JavaScript in both formats": [
    {
      "main.mjs": `import { runs } from "./once.mjs"; import old from "./old.cjs";
        export const functions = [runs, old, (await import("./late.mjs")).late];`,
      "old.cjs": `module.exports = require("./late.mjs").late;`,
      "late.mjs": "export const late = 1;",
      ...once,
    },
    [["ran"], 1, 1],
  ],
  "cycles, variables that change, and the order of imports": [
    {
      "main.ts": `import { order } from "./order"; import { early } from "./a"; import "./last.cjs";
        import { count, raise } from "./all"; raise();
        export const functions = [early, count, order];`,
      "order.ts": "export const order: string[] = [];",
      "all.ts": `export * from "./a"; export * from "./b";`,
      "a.ts": `import { order } from "./order"; export { early } from "./b"; order.push("a");
        export let count = 0; export function raise() { count += 1; } export function hoisted() { return 7; }`,
      "b.ts": `import { order } from "./order"; import { hoisted } from "./all"; order.push("b");
        export const early = hoisted();`,
      "last.cjs": `require("./order.ts").order.push("last");`,
    },
    [7, 1, ["b", "a", "last"]],
  ],
  "a module that is imported twice at once": [
    {
      "main.ts": `const both = await Promise.all([1, 2].map(async () => (await import("./tax.js")).runs));
        export const functions = both;`,
      "tax.js": `import { runs as all } from "./once.mjs"; await null; export const runs = all;`,
      ...once,
      ...esm,
    },
    [["ran"], ["ran"]],
  ],
  "an alias that is imported after a module has run": [
    {
      "main.mjs": `import { runs } from "./once.mjs"; const { n } = await import("@/n.mjs");
        export const functions = [runs, n];`,
      "n.mjs": "export const n = 2;",
      ...once,
      ...config(alias),
    },
    [["ran"], 2],
  ],
  "an alias that is required after a module has run": [
    {
      "main.cjs": `const { runs } = require("./runs.cjs"); runs.push(require("node:path").sep.length);
        exports.functions = [runs, require("@/n").n];`,
      "n.ts": "export const n: number = 2;",
      ...once,
      ...config(alias),
    },
    [[1], 2],
  ],
  "a computed import of a module that has run": [
    {
      "main.mjs": `import { runs } from "./once.mjs"; const name = ["de"][0];
        export const functions = [(await import(\`./texts/\${name}.ts\`)).default === runs, runs];`,
      "texts/de.ts": `export { runs as default } from "../once.mjs";`,
      ...once,
    },
    [true, ["ran"]],
  ],
  "names beyond ASCII, a text and a style sheet": [
    {
      "main.ts": `import { größe } from "./a"; import text from "./a.txt"; import "./a.css";
        export const functions = [größe, text];`,
      "a.ts": "export const größe = 1;",
      "a.txt": "hello",
      "a.css": "p { color: red }",
    },
    [1, "hello"],
  ],
  "an optional package that is not installed": [
    { "main.cjs": `try { require("absent"); } catch { exports.functions = ["without"]; }` },
    ["without"],
  ],
  "types that are imported and exported like values": [
    { "main.ts": typeImports, ...types },
    [1, 2],
  ],
  "such types under verbatimModuleSyntax": [
    { "main.ts": typeImports, ...types, ...esm, ...config({ verbatimModuleSyntax: true }) },
    [1, 2],
  ],
  "an unused import under verbatimModuleSyntax": [
    {
      "main.ts": `import { runs as unused } from "./once.mjs"; export { runs as functions } from "./runs.cjs";`,
      ...once,
      ...config({ verbatimModuleSyntax: true }),
    },
    ["ran"],
  ],
  "an export that is undefined": [
    { "main.ts": reexport("./auth.cjs"), "auth.cjs": "exports.auth = undefined;" },
    [],
  ],
  "a missing re-export": [{ "main.ts": reexport("./auth.ts"), "auth.ts": renamed, ...esm }, noAuth],
  "a missing re-export in a CommonJS package": [
    { "main.ts": reexport("./auth"), "auth.ts": renamed, ...commonJs },
    noAuth,
  ],
  "a missing re-export in JavaScript": [
    { "main.mjs": reexport("./auth.mjs"), "auth.mjs": renamed },
    noAuth,
  ],
  "a missing re-export behind export *": [
    { "main.ts": reexport("./all"), "all.ts": `export * from "./auth";`, "auth.ts": renamed },
    noAuth,
  ],
  "a missing re-export from a file of types": [
    { "main.ts": reexport("./auth"), "auth.ts": "export type Auth = 1;" },
    noAuth,
  ],
  "a missing re-export from a package": [
    { "main.ts": reexport("login"), "node_modules/login/index.js": "exports.authenticate = 1;" },
    noAuth,
  ],
  "a missing import that is exported": [
    {
      "main.ts": `import { auth } from "./auth"; export { auth }; export const functions = [];`,
      "auth.ts": renamed,
    },
    noAuth,
  ],
  "a missing import from a CommonJS file, used only in a handler": [
    {
      "main.ts": `import { auth } from "./auth.cjs"; export const functions = [() => auth];`,
      "auth.cjs": "exports.other = 1;",
    },
    noAuth,
  ],
  "a missing import in a file that assigns its exports": [
    {
      "main.ts": `import { auth } from "./auth"; export = { functions: [auth] };`,
      "auth.ts": renamed,
    },
    noAuth,
  ],
  "a missing import from a built-in module": [
    { "main.ts": `import { auth } from "node:path"; export const functions = [auth];` },
    noAuth,
  ],
  "a missing default import": [
    {
      "main.ts": `import auth from "./auth"; export const functions = [auth];`,
      "auth.ts": renamed,
    },
    /export.* "default"/,
  ],
  "a type that is used as a value": [
    {
      "main.ts": `import { Price } from "./price"; export const functions = [Price];`,
      "price.ts": "const Price = 1; export type Price = 1;",
    },
    /export.* "Price"/,
  ],
  "an import that leads nowhere": [
    { "main.ts": `import "@/typo";`, "tsconfig.json": paths },
    /@\/typo.*check its spelling/,
  ],
  "a syntax error": [
    { "main.ts": "type A = 1;\n\nexport const functions = ;" },
    /main\.ts:3: Unexpected/,
  ],
};
