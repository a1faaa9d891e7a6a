import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { runProgram, type ProgramEnd } from "../support/run-program.ts";
import { mutants as diskMutants } from "./disks/rules.ts";
import { mutants } from "./replication/rules.ts";

async function run(...words: readonly string[]): Promise<ProgramEnd> {
  const [script = ""] = await bundle(["test/model-checking/run.ts"]);
  return runProgram(process.execPath, [script, ...words], { cwd: repositoryRoot });
}

describe("npm run model", () => {
  for (const [model, rules] of [
    [[], mutants],
    [["disks"], diskMutants],
  ] as const) {
    it(`explores, and then breaks every rule: ${model[0] ?? "replication"}`, async () => {
      const { code, output } = await run(...model, "--runs", "6");
      assert.equal(code, 0, output);
      assert.match(output, /no violation in \d+ steps/);
      const count = String(Object.keys(rules).length);
      assert.match(output, new RegExp(`^${count} of ${count} broken rules caught$`, "m"));
    });
  }

  it("tells the shortest trace to a violation, and fails where there is none to be found", async () => {
    const found = await run("--break", "forksWithoutConsent", "--profile", "copies");
    assert.equal(found.code, 0, found.output);
    assert.match(found.output, /^ {2}=> P2 /m);
    const none = await run("--break", "sendsExpire", "--profile", "copies", "--runs", "3");
    assert.equal(none.code, 1);
    assert.match(none.output, /not found in 3 runs/);
  });

  it("searches all there is", async () => {
    const { code, output } = await run("disks", "--search", "sends");
    assert.equal(code, 0, output);
    assert.match(output, /searched 3408 states of sends, all there are\nno violation/);
    const broken = await run("disks", "--search", "sends", "--break", "sendEarly");
    assert.equal(broken.code, 0, broken.output);
    assert.match(broken.output, /^ {2}=> D2 /m);
  });

  it("helps, and refuses what it does not know", async () => {
    const help = await run("--help");
    assert.equal(help.code, 0);
    assert.match(help.output, /--runs N .*\(default 20000\)/);
    assert.match(help.output, /Exit codes: 0 /);
    for (const [words, message] of [
      [["--runs", "many"], /✖ --runs takes a whole number from 1, not many/],
      [["--break", "everything"], /✖ --break takes one of answersEarly, .*, not everything/],
      [
        ["disks", "--break", "answersEarly"],
        /✖ --break takes one of halfBase, .*, not answersEarly/,
      ],
      [
        ["discs"],
        /✖ the models are replication, disks, lanes, leases, sends, tails, transactions, not discs/,
      ],
    ] as const) {
      const { code, output } = await run(...words);
      assert.equal(code, 2);
      assert.match(output, message);
    }
  });
});
