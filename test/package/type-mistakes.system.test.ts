/** One mistake in a definition gives one type error, at the mistake, with TypeScript 7 and 6. */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { variants } from "../support/is-thorough.ts";
import { runProgram } from "../support/run-program.ts";
import { programs } from "./mistakes/programs.ts";
import { Project } from "./project.ts";

const all = programs();
/** The compiler reports a missing return type twice: at the function, and at its query. */
const cycle = `import { defineFunction } from "latticework";
const it = defineFunction({
  queries: { key: (ctx) => ctx.key, other: (ctx) => ctx.get(it, "other").key() },
});
defineFunction({ queries: { use: (ctx) => ctx.get(it, "a").other() } });`;
let project: Project;
let folder: string;

before(async () => {
  project = await Project.create();
  project.borrow(["zod", "@types/react"]);
  const compilerOptions = {
    module: "NodeNext",
    target: "ES2023",
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    types: ["node"],
    typeRoots: [path.join(repositoryRoot, "node_modules/@types")],
  };
  folder = project.write("mistakes", {
    "tsconfig.json": JSON.stringify({ compilerOptions }),
    "cycle.ts": cycle,
    ...Object.fromEntries(all.map(({ text }, index) => [`${index}.ts`, text])),
  });
});

after(() => {
  project.remove();
});

for (const compiler of variants(["typescript-native", "typescript"])) {
  test(`${compiler} reports each mistake once, on its line, and says what is wrong`, async () => {
    const tsc = path.join(repositoryRoot, "node_modules", compiler, "bin/tsc");
    const { output } = await runProgram(process.execPath, [tsc, "-p", "."], { cwd: folder });
    const errors = output.split(/^(?=\S)/m);
    const faults = all.flatMap(({ name, wanted }, index) => {
      const own = errors.filter((error) => error.startsWith(`${index}.ts(`));
      const isRight =
        wanted === undefined
          ? own.length === 0
          : own.length === 1 &&
            own[0]!.startsWith(`${index}.ts(${wanted.line},`) &&
            wanted.words.test(own[0]!);
      return isRight ? [] : [`${name}\n${own.join("") || "no error"}`];
    });
    assert.equal(faults.length, 0, faults.join("\n"));
    assert.deepEqual(output.match(/(?<=^cycle\.ts\S+ error )\w+/gm), ["TS7022", "TS7023"]);
  });
}
