/** The same file gives the same answers under `start` and after `deploy`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "./project.ts";

const files = {
  "node_modules/modern/package.json": '{ "type": "module", "exports": { "import": "./index.js" } }',
  "node_modules/modern/index.js": `export default await Promise.resolve(process.env.WORD);
    export let count = 0; export const add = () => ++count;`,
  "node_modules/compiled/index.js":
    "exports.__esModule = true; exports.default = 1; exports.named = 2;",
  "node_modules/dual/package.json":
    '{ "exports": { "module": "./web.js", "default": "./node.js" } }',
  "node_modules/dual/web.js": 'export default "web";',
  "node_modules/dual/node.js":
    'module.exports = ["node", typeof require.cache, typeof require.extensions];',
  "node_modules/letters/index.js": `module.exports = (name, language) =>
    [__dirname, __filename, require.resolve("./texts/de"), "äö", require(name), require("./texts/" + language)];`,
  "node_modules/letters/texts/de.js": 'module.exports = "hallo";',
  "settings.mjs":
    'process.env.WORD = "set first"; export class Declined {} export const go = () => 1;',
  "again.mjs": 'export * from "modern";',
  "plugins/a.mjs": 'export default "plugin";',
  "functions.mjs": `
    import { defineFunction } from "latticework";
    import * as settings from "./settings.mjs";
    import word, { add, count } from "modern";
    import * as again from "./again.mjs";
    import compiled, { named } from "compiled";
    import own from "./own.cjs";
    import dual from "dual";
    import letters from "letters";
    class Declined { static of = () => new Declined(); }
    const go = () => /functions.mjs:\\d+:\\d+/.exec(new Error().stack)[0];
    const load = async (name) => (await import(await name)).default;
    export const probe = defineFunction({ handlers: { run: async (ctx) => ({
      external: [word, add() === count, typeof again.add, compiled, named, (await import("modern")).default],
      computed: [await load("./plugins/a.mjs"), await load("modern"), (await import(\`./plugins/\${ctx.key}.mjs\`)).default],
      names: [Declined.name, settings.Declined.name, go.name, settings.go.name],
      own: own.places(),
      files: letters("./texts/de", "de"),
      others: [dual, typeof __dirname, "__dirname require(x) import(x)", go()],
    }) } });`,
  "own.cjs": `exports.places = () => [__dirname, __filename, require.resolve("./settings.mjs")];`,
};

test("deployed code imports, finds files and names things as under start", async (t) => {
  const project = new Project(t, files);
  const node = await project.start("--accept-deploys", "--expose-errors");
  const run = (command: string) => project.run([...command.split(" "), "--node", node.address]);
  const probe = (await project.connect([node]))("probe", "a");
  const started = await probe["run"]!();
  const { how, stderr } = await run("deploy functions.mjs --external modern --external compiled");
  assert.equal(how, 0, stderr);
  assert.match(stderr, /letters uses .* --external letters/);
  assert.deepEqual(await probe["run"]!(), started);
  assert.match(stderr, /own.cjs uses .* finds only files on the nodes/);
});
