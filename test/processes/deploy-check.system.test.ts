/** What the command line says about the data before and after a deploy, with real bundles. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "./project.ts";

/** The token is the list of what its bearer may do. */
const code = (migrate = ""): string => `import { crdt, defineFunction } from "latticework";
  export const auth = ({ token }) => ({ id: token, grants: [{ may: token.split(",") }] });
  export const issue = defineFunction({
    ${migrate && `version: 2, migrate({ title, tags }) { ${migrate} },`}
    state: { title: crdt.register(""), tags: crdt.table() },
    handlers: { name: (ctx, title) => ctx.state.title.set(title) },
  });`;

test("deploy --check shows what the grants allow, and an endless migrate is refused", async (t) => {
  const project = new Project(t, {
    "functions.mjs": code(),
    "good.ts": code("tags.set(1, title.value);"),
    "throws.ts": code('throw new Error("no tag in\\n" + title.value);'),
    "retyped.ts": code().replace('register("")', "register(0)"),
    "loops.ts": code("for (;;) tags.set(1, title.value);"),
  });
  const node = await project.start("--accept-deploys", "--partitions", "16");
  const run = (grants: string, ...words: string[]) =>
    project.run([...words, "--node", node.address], `observe,${grants}`);
  const check = (grants: string, file: string) =>
    run(grants, "deploy", file, "--check", "--trial", "0s");
  await run("call", "call", "issue/ann", "name", '"private"');

  assert.equal((await check("operate", "good.ts")).how, 4);
  const failed = await check("deploy", "throws.ts");
  assert.equal(failed.how, 1);
  assert.match(failed.stdout, /migrate fails for 1 of 1 key.*throws.ts:4/);
  assert.doesNotMatch(failed.stdout, /ann|private/);
  assert.match((await check("deploy,list", "throws.ts")).stdout, /issue\/ann\n/);

  const retyped = await check("deploy", "retyped.ts");
  assert.equal(retyped.how, 1);
  assert.match(retyped.stdout, /^issue.state.title is a string, but starts as a number, in 1 of 1/);
  assert.doesNotMatch(retyped.stdout, /ann|private/);

  const looped = await run("deploy", "deploy", "loops.ts");
  assert.match(looped.stderr, /nothing was changed: issue: migrate did not end/);
  const passed = await check("deploy,operate", "good.ts");
  assert.equal(passed.how, 0);
  assert.match(passed.stdout, /before {"title":"private"}\n +after .*"tags":.*"private"/);

  const refused = await run("deploy", "deploy", "throws.ts");
  assert.equal(refused.how, 1);
  assert.match(refused.stderr, /migrate fails for 1 of 1 key.*nothing was changed.*--force/s);
  assert.doesNotMatch(refused.stderr, /\bann\b|private/);

  const deployed = await run("deploy,operate", "deploy", "throws.ts", "--force");
  assert.equal(deployed.how, 0);
  assert.match(deployed.stdout, /^release 1 .* runs on 1 node\n$/);
  assert.match(deployed.stderr, /issue\/ann: .*no tag in\\nprivate/);
});
