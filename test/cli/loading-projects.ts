/** Small projects, with what the first file of each exports as `functions`, or why it is refused. */

/** Texts by their paths. `-> target` stands for a symbolic link. */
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
const decorated = `const functions: string[] = [];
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
const metadata = {
  ...config({ target: "ES2021", experimentalDecorators: true, emitDecoratorMetadata: true }),
  "node_modules/typescript/index.js": `module.exports = require("node:module").createRequire(${JSON.stringify(import.meta.url)})("typescript");`,
};
const compiled = {
  "node_modules/compiled/package.json": "{}",
  "node_modules/compiled/index.js": "exports.__esModule = true; exports.default = 1;",
};
/** A package of a workspace, with an old build. */
const workspace = (manifest: object): Files => ({
  "node_modules/rates": "-> ../rates",
  "rates/package.json": JSON.stringify({ type: "module", ...manifest }),
  "rates/source.js": "export const rate = 16;",
  "rates/source.ts": "export const rate: number = 19;",
});
const rate = `import { rate } from "rates"; export const functions = [rate];`;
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
  "an alias with the name of an installed package": [
    {
      ...sources,
      "main.ts": `export { default as functions } from "both";`,
      "tsconfig.json": paths,
    },
    /"both" is an installed package, but .*tsconfig\.json maps it to .*a\.ts: rename the alias/,
  ],
  "paths that lead into the installed package itself": [
    {
      "main.ts": `import kind from "dual"; export const functions = [kind];`,
      "node_modules/dual/package.json": `{ "main": "./old/main.js", "exports": "./main.mjs" }`,
      "node_modules/dual/old/package.json": "{}",
      "node_modules/dual/old/main.js": `module.exports = "main";`,
      "node_modules/dual/main.mjs": `export default "exports";`,
      ...config({ paths: { "*": ["./node_modules/*"] } }),
    },
    ["exports"],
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
    {
      "main.ts": cents.replace("@/line", "./line.js"),
      "line.ts": line,
      ...esm,
      ...config({ target: "ES2017" }),
    },
    ["5"],
  ],
  "class fields of the target ES2022": [
    {
      "main.ts": cents.replace("@/line", "./line"),
      "line.ts": line,
      ...config({ target: "ES2022" }),
    },
    ["undefined"],
  ],
  "a lazy import of a barrel whose source awaits": [
    {
      "main.ts": `export const functions = [(await import("./barrel.ts")).late];`,
      "barrel.ts": `export * from "./late.ts";`,
      "late.ts": "await new Promise((resolve) => setTimeout(resolve, 20)); export const late = 1;",
      ...esm,
    },
    [1],
  ],
  "decorators of parameters without a configuration": [
    { "main.ts": "const note = () => {}; class Cart { add(@note item: string) {} }" },
    /main\.ts:1: Parameter decorators only work when experimental decorators are enabled/,
  ],
  "a lazy import of a cycle that awaits": [
    {
      "main.ts": `export const functions = (await import("./a.ts")).all;`,
      "a.ts": `import { late } from "./late.ts"; import { b } from "./b.ts"; export const all = [late, b()];`,
      "b.ts": `import { name } from "./c.ts"; export const b = () => name;`,
      "c.ts": `import "./a.ts"; export const name = await "c";`,
      "late.ts": "export const late = await 1;",
      ...esm,
    },
    [1, "c"],
  ],
  "a template literal that looks like the bundler's output": [
    {
      "main.ts": `export const functions = (await import("./a.ts")).all;`,
      "a.ts": 'import "./late.ts"; export const all = [`\n    await init_late();\n`];',
      "late.ts": "export const late = await 1;",
      ...esm,
    },
    ["\n    await init_late();\n"],
  ],
  "two lazy imports of one cycle that awaits": [
    {
      "main.ts": `export const functions = await Promise.all([import("./a.ts"), import("./b.ts")].map(async (each) => (await each).get()));`,
      "a.ts": `import { b } from "./b.ts"; export const a = await new Promise((end) => setTimeout(end, 1_000, "a")); export const get = () => b;`,
      "b.ts": `import { a } from "./a.ts"; export const b = "b"; export const get = () => a;`,
      ...esm,
    },
    ["b", "a"],
  ],
  "classes with the names of built-ins": [
    {
      "main.ts": `import { Set } from "./tennis.ts"; export const functions = [Set.name, (await import("./a.ts")).late];`,
      "tennis.ts": "export class Set {}",
      "a.ts": `export { late } from "./late.ts";`,
      "late.ts": "export const late = await 1;",
      ...esm,
    },
    ["Set", 1],
  ],
  "names that clash, after a comment in a template and with parameters on several lines": [
    {
      "main.ts": `import * as a from "./a.ts"; import * as b from "./b.ts"; import * as c from "./c.ts";
        export const functions = [a.Order, b.Order, a.sum, c.sum].map(({ name }) => name);`,
      "a.ts": "export class Order {}; export const sum = () => 1;",
      "b.ts": "export const text = `\n// a comment\n`;\nexport class Order {}",
      "c.ts": "export const sum = ({\na,\nb }: any) => a + b;",
      ...esm,
    },
    ["Order", "Order", "sum", "sum"],
  ],
  "an import with attributes in a template literal": [
    {
      "main.ts": 'export const functions = [`\nimport a from "a" with { type: "json" };\n`];',
      ...esm,
    },
    ['\nimport a from "a" with { type: "json" };\n'],
  ],
  "comparisons that look like a generic call": [
    {
      "main.ts":
        "const [a, b] = [1, 9].map(Number); export const functions = [(a < b), (b > (a + 1) * 2)];",
      ...esm,
    },
    [true, true],
  ],
  "standard decorators": [{ "main.ts": decorated, ...config({}) }, ["object"]],
  "decorators without a configuration": [
    { "main.ts": decorated },
    /main\.ts: decorators need a tsconfig\.json/,
  ],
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
      ...metadata,
    },
    ["Pool", "Object", "String"],
  ],
  "the metadata of imported enums and aliases": [
    {
      "main.ts": `import { Role, Level, Id, Pool, Row } from "./all"; import type { Flag } from "./all"; import { Size } from "sizes";
        export const functions: string[] = [];
        (Reflect as any).metadata = (_: string, types: Function[]) => () => {
          functions.push(...[types ?? []].flat().map(({ name }) => name));
        };
        const note = (..._: unknown[]) => {};
        @note class Shop { @note role: Role; constructor(a: Level, b: Id, c: Pool, d: Flag, e: Row, f: Size) {} }`,
      "all.ts": `export * from "./kinds"; export class Pool {} export interface Row {}`,
      "kinds.ts": `export enum Role { admin = "admin" } export enum Level { low } export type Id = "a" | "b"; export type Flag = boolean;`,
      "node_modules/sizes/index.js": `exports.Size = { small: 0, 0: "small" };`,
      "node_modules/sizes/index.d.ts": "export declare enum Size { small = 0 }",
      ...metadata,
    },
    ["String", "Number", "String", "Pool", "Boolean", "Object", "Number"],
  ],
  "the name of a class with metadata": [
    {
      "main.ts": `export const functions: string[] = [];
        const Entity = () => (entity: Function) => void functions.push(entity.name);
        @Entity() export class User { static first = () => new User(); }
        @Entity() class Row2 {}
        functions.push(User.first().constructor.name, Row2.name);`,
      ...metadata,
    },
    ["User", "Row2", "User", "Row2"],
  ],
  ...Object.fromEntries(
    [{ experimentalDecorators: true }, { target: "ES2020" }].map((options) => [
      `the name of a class that mentions itself, with ${Object.keys(options)[0]!}`,
      [
        {
          "main.ts": `const traced = (..._: unknown[]) => {};
            class Paid { @traced describe() {} static of() { return new Paid(); } }
            class Sum { static zero = new Sum(); }
            export const functions = [Paid.of().constructor.name, Sum.zero.constructor.name];`,
          ...config(options),
        },
        ["Paid", "Sum"],
      ],
    ]),
  ),
  "names that shadow others": [
    {
      "main.ts": `import Nameless, { inner } from "./inner.mjs"; class Money {} function pay() {} const ship = 1;
        const shadows = () => { class Money {} function pay() {} const ship = () => {}; return [Money, pay, ship]; };
        export const functions = [Money, pay, ...shadows(), inner(), Nameless].map(({ name }) => name);`,
      "inner.mjs": `class Cent {} export const inner = () => { class Cent {} return Cent; }; export default class {}`,
    },
    ["Money", "pay", "Money", "pay", "ship", "Cent", "default"],
  ],
  "entities that refer to each other": [
    {
      "main.ts": `import "./user"; export { types as functions } from "./orm";`,
      "orm.ts": `export const types: string[] = []; export const Relation = (_: () => Function) => () => {};
        (Reflect as any).metadata = (_: string, type = Object) => () => void types.push(type.name);`,
      "user.ts": `import { Relation } from "./orm"; import { Post } from "./post";
        export class User { @Relation(() => Post) last: Post; }`,
      "post.ts": `import { Relation } from "./orm"; import { User } from "./user"; import * as users from "./user";
        export class Post { @Relation(() => User) author: User; @Relation(() => users.User) editor: users.User; }`,
      ...metadata,
    },
    ["Object", "Object", "Post"],
  ],
  "a cycle that reads an export early, in a CommonJS package": [
    {
      "main.ts": `import { a } from "./a"; export const functions = a;`,
      "a.ts": `import { b } from "./b"; export const a: string[] = [b];`,
      "b.ts": `import { a } from "./a"; export const b: string = typeof a;`,
      ...commonJs,
    },
    ["undefined"],
  ],
  "decorators in an installed package": [
    {
      "main.ts": `export { functions } from "shop";`,
      "node_modules/shop/package.json": `{ "exports": "./main.ts" }`,
      "node_modules/shop/tsconfig.json": `{ "compilerOptions": { "experimentalDecorators": true } }`,
      "node_modules/shop/main.ts": decorated,
    },
    ["string"],
  ],
  "JSX that is left to a framework": [{ ...jsx, ...config({ jsx: "preserve" }) }, ["phello"]],
  "JSX without a configuration, and in an installed package": [
    {
      ...jsx,
      "main.mjs": `import { mail } from "./mail"; import own from "./own"; import pragma from "./pragma"; import sign from "sign";
        export const functions = [mail, own, pragma, sign];`,
      "own.jsx": `const React = { createElement: () => "own" }; export default <p />;`,
      "pragma.tsx": `/** @jsx h */ const h = () => "pragma"; export default <p />;`,
      "node_modules/sign/package.json": `{ "exports": "./main.tsx" }`,
      "node_modules/sign/main.tsx": "export default <b>bye</b> as React.ReactNode;",
    },
    ["phello", "own", "pragma", "bbye"],
  ],
  JSX: [{ "main.ts": jsx["main.mjs"], ...jsx, ...config({ jsx: "react-jsx" }) }, ["phello"]],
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
  "JSON with assert, and a text with an attribute": [
    {
      "main.ts": `import a, { n } from "./a.json" assert { type: "json" }; import { n as m } from "./a.json" with { type: "json" };
        import text from "./a.md" with { type: "text" }; import code from "./b.ts" with { type: "text" };
        export const functions = [a, n, m, text, code];`,
      "a.json": `{ "n": 2 }`,
      "a.md": "Be brief.",
      "b.ts": "type B = 1;",
    },
    [{ n: 2 }, 2, 2, "Be brief.", "type B = 1;"],
  ],
  "a CommonJS file beside JSON that is imported lazily": [
    {
      "main.mjs": `import limits from "./limits.cjs";
        export const functions = [limits, (await import("./a.json", { with: { type: "json" } })).default];`,
      "limits.cjs": `module.exports = require("./more.cjs");`,
      "more.cjs": "exports.most = 500;",
      "a.json": "1",
    },
    [{ most: 500 }, 1],
  ],
  "a CommonJS file below a module that Node.js cannot link": [
    {
      "main.mjs": `import { most } from "./limits.cjs"; import { lazily } from "./lazy.mjs";
        export const functions = [most, await lazily()];`,
      "limits.cjs": "Object.assign(module.exports, { most: 500 });",
      "lazy.mjs": `export const lazily = async () => (await import("./late.mjs")).most;`,
      "late.mjs": `export { most } from "./limits.cjs";`,
    },
    [500, 500],
  ],
  "a CommonJS file that exports a promise": [
    {
      "main.mts": `import connecting from "./database.cjs";
        export const functions = [await connecting, await (await import("./database.cjs")).default];`,
      "database.cjs": "module.exports = Promise.resolve(3);",
    },
    [3, 3],
  ],
  "JavaScript below TypeScript, which needs more than Node.js gives it": [
    {
      "main.ts": `import a from "./a.mjs"; import b from "./b.js"; import c from "./c.mjs"; import d from "./d.mjs";
        import e from "./e.mjs"; export const functions = [a, b, c, d, e];`,
      "a.mjs": `import * as all from "./late.cjs"; export default all.late;`,
      "b.js": `import one from "compiled"; export default one;`,
      "c.mjs": `export default require("./late.cjs").late;`,
      "d.mjs": `import "server-only"; export default 4;`,
      "e.mjs": `import { pool, open } from "./pool.cjs"; open(); export default pool;`,
      "pool.cjs": "exports.pool = 0; exports.open = () => { exports.pool = 5; };",
      "late.cjs": "Object.assign(exports, { late: 2 });",
      ...compiled,
    },
    [2, { __esModule: true, default: 1 }, 2, 4, 5],
  ],
  "exports of a package that lack their extensions": [
    {
      "main.ts": `import a from "ui/a"; import b from "ui/b"; export const functions = [a, b];`,
      "node_modules/ui/package.json": `{ "exports": { "./*": "./src/*" } }`,
      "node_modules/ui/src/a.ts": "export default 1 as number;",
      "node_modules/ui/src/b/index.js": "module.exports = 2;",
    },
    [1, 2],
  ],
  "an old compiled file that has the name of the import": [
    {
      "main.ts": `import { price } from "./price.js"; export const functions = price;`,
      "price.ts": `import all from "compiled"; export const price = [20, typeof all];`,
      "price.js": "export const price = [10];",
      ...compiled,
      ...esm,
    },
    [20, "object"],
  ],
  "such a file that JavaScript imports too": [
    {
      "main.ts": `import { prices } from "./price.js"; import "./sale.js"; export const functions = prices;`,
      "sale.js": `import { prices } from "./price.js"; prices.push(15);`,
      "price.ts": "export const prices: number[] = [20];",
      "price.js": "export const prices = [10];",
      ...esm,
    },
    [20, 15],
  ],
  "a package of the workspace that is also in paths": [
    {
      "main.ts": rate,
      ...workspace({ exports: "./source.js" }),
      ...config({ paths: { rates: ["./rates/source.ts"] } }),
    },
    [19],
  ],
  "such a package whose build has a package.json of its own": [
    {
      "main.ts": rate,
      ...workspace({ exports: "./dist/rate.js" }),
      "rates/dist/package.json": esm["package.json"],
      "rates/dist/rate.js": `export const rate = 16; throw new Error("an old build");`,
      ...config({ paths: { rates: ["./rates/source.ts"] } }),
    },
    [19],
  ],
  "a package of the workspace with a custom condition": [
    {
      "main.ts": rate,
      ...workspace({ exports: { source: "./source.ts", default: "./source.js" } }),
      ...config({ customConditions: ["source"] }),
    },
    [19],
  ],
  "files that are imported for their effects, although the package denies any": [
    {
      "main.ts": `import "./first.cjs"; import "./second.js"; import { all } from "./barrel.js"; export const functions = all;`,
      "first.cjs": `require("./runs.cjs").runs.push("first");`,
      "second.ts": `import { runs } from "./runs.cjs"; import whole from "compiled"; runs.push(typeof whole);`,
      "barrel.ts": `export { runs as all } from "./once.mjs"; import { runs } from "./runs.cjs"; runs.push("barrel");`,
      "package.json": `{ "type": "module", "sideEffects": false }`,
      ...once,
      ...compiled,
    },
    ["first", "object", "ran", "barrel"],
  ],
  "a link to a release, whose packages are linked too": [
    {
      "current/main.ts": `import { rate } from "vat"; export const functions = [rate];`,
      current: "-> releases/7",
      "releases/7/node_modules": "-> ../../shared/node_modules",
      "shared/node_modules/vat/index.js": "exports.rate = 19;",
    },
    [19],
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
  "the default import of JavaScript in a package without a type": [
    {
      "main.js": `import all from "compiled"; export const functions = [all.default];`,
      "package.json": "{}",
      ...compiled,
    },
    [1],
  ],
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
      "last.cjs": `require("./order").order.push("last");`,
    },
    [7, 1, ["b", "a", "last"]],
  ],
  "a cycle through a barrel that passes on a package": [
    {
      "main.ts": `import { price } from "./barrel"; export const functions = [price()];`,
      "barrel.ts": `export * from "./price"; export * from "vat";`,
      "price.ts": `import { rate } from "./barrel"; export const price = () => 100 + rate;`,
      "node_modules/vat/index.js": "exports.rate = 19;",
    },
    [119],
  ],
  "a barrel that passes on an ES package": [
    {
      "main.ts": `export * from "shop";`,
      "node_modules/shop/package.json": `{ "exports": "./main.mjs" }`,
      "node_modules/shop/main.mjs": "export const functions = [1];",
    },
    [1],
  ],
  "a lazy import that shares a variable with its importer": [
    {
      "main.ts": `import { raise } from "./count.ts"; const { read } = await import("./late.ts"); raise();
        export const functions = [read()];`,
      "late.ts": `import { count } from "./count.ts"; export const read = () => count;`,
      "count.ts": "export let count = 0; export const raise = () => (count += 1);",
      ...esm,
    },
    [1],
  ],
  "classes and functions with the same names in two files": [
    {
      "main.ts": `import * as a from "./a"; import * as b from "./b";
        export const functions = [a.Row, b.Row, a.read, b.read].map(({ name }) => name);`,
      "a.ts": "export class Row {} export const read = () => 1;",
      "b.ts": "export class Row {} export const read = () => 2;",
    },
    ["Row", "Row", "read", "read"],
  ],
  "a require of a computed name in a fixed folder": [
    {
      "main.ts": `export const functions = ["de", "en"].map((name) => require("./texts/" + name).yes);`,
      "texts/de.ts": `export const yes: string = "ja";`,
      "texts/en.json": `{ "yes": "yes" }`,
    },
    ["ja", "yes"],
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
  "a barrel that passes on types of every kind": [
    {
      "main.ts": `import { n } from "./barrel"; export * from "./barrel"; export const functions = [n];`,
      "barrel.ts": `export { default as Order, n, auth as login } from "./order"; export { infer } from "typed";
        export { row, Check } from "./documented.js";`,
      "order.ts": `const glob = "/*"; interface Order {} export const n = 1; export type auth = 1; export default Order; // */`,
      "documented.js": "/** @typedef {{ id: string }} row */\n/** @callback Check */\nexport {};",
      "node_modules/typed/index.js": "exports.value = 2;",
      "node_modules/typed/index.d.ts": "export type infer = 1;",
    },
    [1],
  ],
  "a missing value of a package that is used and passed on": [
    {
      "main.ts": `import { Gone } from "login"; export { Gone }; export const functions = [() => Gone];`,
      "node_modules/login/index.js": "exports.other = 1;",
    },
    /export.* "Gone"/,
  ],
  "a re-export of a function that its file does not export": [
    { "main.ts": `export { cart } from "./cart";`, "cart.ts": "const cart = 1; export {};" },
    /export.* "cart"/,
  ],
  "a path that a package does not export": [
    { "main.ts": `import "ui/inner";`, "node_modules/ui/package.json": `{ "exports": "./a.js" }` },
    /ui is installed, but does not export that path/,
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

/** Gives a project an import that cannot be checked before it runs. */
const computed = "export const load = (name) => import(name);";

/** Hooks as users register them: they load `.sql`, and a module that is no file. */
export const hooks = `import { readFileSync } from "node:fs";
  export const resolve = (id, context, next) =>
    id === "virtual:n" ? { url: "data:text/javascript,export default 7", shortCircuit: true } : next(id, context);
  export const load = (url, context, next) => url.endsWith(".sql")
    ? { format: "module", source: "export default " + JSON.stringify(readFileSync(new URL(url), "utf8")), shortCircuit: true }
    : next(url, context);`;

/** Projects that rely on Node.js itself, which runs them with `hooks` and `--conditions=live`. */
export const nativeProjects: Readonly<Record<string, readonly [Files, unknown]>> = {
  "a module that takes env from elsewhere than import.meta": [
    {
      "main.mjs": `import n from "virtual:n"; ${computed}
        const { env } = process
        const { url } = import.meta
        export const functions = [n, (await load("virtual:n")).default, "env" in import.meta];`,
    },
    [7, 7, false],
  ],
  "a condition": [
    {
      "main.mjs": `import a from "pay"; import b from "./b.cjs"; ${computed}
        export const functions = [a, b, (await load("pay")).default];`,
      "b.cjs": `module.exports = require(["pay"][0]);`,
      "node_modules/pay/package.json": `{ "exports": { "live": "./live.js", "default": "./test.js" } }`,
      "node_modules/pay/live.js": `module.exports = "live";`,
      "node_modules/pay/test.js": `module.exports = "test";`,
    },
    ["live", "live", "live"],
  ],
  ...Object.fromEntries(
    Object.entries({
      "main.mjs": `import own from "./settings.mjs"; import theirs from "reader"; ${computed}
        export const functions = [own === theirs, own === (await load("./settings.mjs")).default];`,
      "main.mts": `import own from "./settings.mjs"; import theirs from "reader";
        export const functions = [own === theirs, true as boolean];`,
      "main.cjs": `const own = require("./settings.mjs").default;
        exports.functions = [own === require(["reader"][0]).default, true];`,
    }).map(([name, text]) => [
      `a module that both ${name} and a package import`,
      [
        {
          [name]: text,
          "settings.mjs": `// Use import.meta.dirname instead of __dirname.\nexport default {};`,
          "node_modules/reader/package.json": `{ "exports": "./main.mjs" }`,
          "node_modules/reader/main.mjs": `export { default } from "../../settings.mjs";`,
        },
        [true, true],
      ],
    ]),
  ),
  "a package that is missing": [
    {
      "main.mjs": `${computed} const codeOf = async (use) => { try { await use(); } catch ({ code }) { return code; } };
        export const functions = [await codeOf(() => import.meta.resolve("absent")), await codeOf(() => load("absent"))];`,
    },
    ["ERR_MODULE_NOT_FOUND", "ERR_MODULE_NOT_FOUND"],
  ],
  "modules that await each other": [
    {
      "main.mjs": `import a from "./a.mjs"; import "./b.mjs"; export const functions = [a]; ${computed}`,
      "gate.mjs":
        "export let open; export const gate = new Promise((resolve) => (open = resolve));",
      "a.mjs": `import { gate } from "./gate.mjs"; export default await gate;`,
      "b.mjs": `import { open } from "./gate.mjs"; await null; open(1);`,
    },
    [1],
  ],
  "the user's own hooks": [
    {
      "main.mjs": `import a from "./a.sql"; import n from "virtual:n"; ${computed}
        export const functions = [a, n, (await load("./b.sql")).default, (await load("virtual:n")).default];`,
      "a.sql": "select 1",
      "b.sql": "select 2",
    },
    ["select 1", 7, "select 2", 7],
  ],
  "a function that imports a built-in module, as text for a worker": [
    {
      "main.mjs": `${computed} const work = async () => (await import("node:path")).posix.sep;
        export const functions = [String(work).includes('import("node:path")'), await work()];`,
    },
    [true, "/"],
  ],
  "a query that makes another instance": [
    {
      "main.mjs": `import a from "./a.mjs"; ${computed} const other = await load("./a.mjs?2");
        export const functions = [a === other.default, other[Symbol.toStringTag]];`,
      "a.mjs": "export default {};",
    },
    [false, "Module"],
  ],
  "a CommonJS file that runs a program unless it is required": [
    {
      "main.cjs": `exports.functions = [require(["./tool.cjs"][0]).isRequired];`,
      "tool.cjs": "exports.isRequired = Boolean(module.parent);",
    },
    [true],
  ],
};

/** Projects in which JavaScript finds out only while it runs that it needs the compiler. */
export const lateProjects: Readonly<Record<string, readonly [Files, unknown]>> = {
  "computed imports of TypeScript, an alias, JSON and a short name": [
    {
      "main.mjs": `#!/usr/bin/env node\nimport { runs } from "./once.mjs"; import old from "./old.cjs"; ${computed}
        const all = await Promise.all(["./a.ts", "@/a", "./b.json", "./c", "./d.mjs"].map(load));
        export const functions = [runs, ...all.map((each) => each.default), old.now("./a"), await old.later("./a")];`,
      "old.cjs": `exports.now = (name) => require(name).default; exports.later = async (name) => (await import(name)).default;`,
      "a.ts": `import { runs } from "./once.mjs"; export default runs.length as number;`,
      "b.json": "2",
      "c.mjs": "export default 3;",
      "d.mjs": `export { default } from "./a.ts";`,
      ...once,
      ...config(alias),
    },
    [["ran"], 1, 1, 2, 3, 1, 1, 1],
  ],
  "a computed import in JavaScript of a file that shares a bundled one": [
    {
      "main.ts": `import { all } from "./all.mjs"; import { load } from "./load.mjs"; await load("tax"); export const functions = all;`,
      "all.mjs": `import { make } from "lists"; export const all = make();`,
      "load.mjs": "export const load = (name) => import(`./${name}.mjs`);",
      "tax.mjs": `import { all } from "./all.mjs"; all.push("tax");`,
      "node_modules/lists/index.js": "exports.make = () => [];",
      ...esm,
    },
    ["tax"],
  ],
  "a computed import without an extension, in plain JavaScript": [
    {
      "main.mjs":
        "const load = (name) => import(`./${name}`); export const functions = [(await load('a')).a];",
      "a.mjs": "export const a = 1;",
    },
    [1],
  ],
  "a missing package that only a require leads to": [
    {
      "main.ts": `const tried = (run: () => unknown) => { try { return run(); } catch ({ code }: any) { return code; } };
        export const functions = ["en", "en.test"].map((name) => tried(() => require("./texts/" + name).hi));`,
      "texts/en.ts": `export const hi = "hi";`,
      "texts/LICENSE": "Not code, at all.",
      "texts/en.test.ts": `import { test } from "absent"; test();`,
    },
    ["hi", "ERR_MODULE_NOT_FOUND"],
  ],
  "import.meta.env in JavaScript, however it is written": [
    {
      "main.ts": `import a from "./a.mjs"; import b from "./b.mjs"; import c from "./c.mjs"; import d from "./d.mjs";
        export const functions = [a, b, c, d].map((env: unknown) => env === process.env);`,
      "a.mjs": "export default import.meta.env;",
      "b.mjs": "const { env } = import.meta; export default env;",
      "c.mjs": "let {\n  url,\n  env: all = {},\n} = import.meta\nexport default all",
      "d.mjs": `export default import.meta["env"];`,
    },
    [true, true, true, true],
  ],
  "plug-ins that import the modules that wait for them": [
    {
      "main.mjs": `import { plugins } from "./plugins.mjs"; export const name = "shop";
        export const functions = plugins.map((plugin) => plugin.default());`,
      "plugins.mjs": `export const n = 1; export const plugins = [];
        for (const file of ["./a.ts", "./b.mjs"]) plugins.push(await import(file));`,
      "a.ts": `import { name } from "./main.mjs"; import { n } from "./plugins.mjs"; const early = n; export default () => name + early;`,
      "b.mjs": `import { name } from "./main.mjs"; export default () => name;`,
    },
    ["shop1", "shop"],
  ],
  "such a plug-in of TypeScript": [
    {
      "main.ts": `import plugin from "./plugins.mjs"; export const n = 1; export const functions = [plugin.default()];`,
      "plugins.mjs": `export default await import(["./a.ts"][0]);`,
      "a.ts": `import { n } from "./main.ts"; export default () => n;`,
    },
    [1],
  ],
};
