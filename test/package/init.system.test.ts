/** The files that `init` writes, against the packed package. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clientFile, functionsFile, typescriptFile } from "../../src/cli/init/template.ts";
import { runNode } from "../support/run-command.ts";
import { compileAs } from "./install.ts";
import { Project } from "./project.ts";

test("a new project compiles to JavaScript that runs", async (t) => {
  const project = await Project.create();
  t.after(() => project.remove());
  const folder = project.write("hello", {
    "functions.ts": functionsFile,
    "client.ts": clientFile,
    "more.ts": `import { cart } from "./functions.ts";\nconsole.log(process.argv.length, cart.isStateless);`,
  });
  const { compilerOptions } = JSON.parse(typescriptFile) as { compilerOptions: object };
  await compileAs(folder, compilerOptions);
  assert.equal(await runNode(["dist/more.js"], { cwd: folder }), "2 false\n");
});
