import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeRun, type TestOutcome } from "../../scripts/testing/judge-run.ts";

const ringFile = "test/ring/table.test.ts";
const limits = { files: [ringFile], required: ["chromium"] };

function fileOutcome(file: string): TestOutcome {
  return { name: file, file, isSuite: true };
}

function testOutcome(parts: Partial<TestOutcome> = {}): TestOutcome {
  const test = { name: "balances", file: ringFile };
  return { ...test, isSuite: false, ...parts };
}

test("a run of passing tests has no problem", () => {
  const judgement = judgeRun([testOutcome(), fileOutcome(ringFile)], 1000, limits);
  assert.deepEqual(judgement, {
    testCount: 1,
    skips: [],
    problems: [],
  });
});

test("a file that runs no test is a problem", () => {
  const { problems } = judgeRun([fileOutcome(ringFile)], 1000, limits);
  assert.deepEqual(problems, [`${ringFile} ran no test`]);
  assert.deepEqual(judgeRun([], 1000, limits).problems, problems);
});

test("a test marked todo is a problem", () => {
  const { problems } = judgeRun([testOutcome({ todo: true })], 1000, limits);
  assert.match(problems.join(), /balances is marked todo/);
});

test("a skip without a reason is a problem, one with a reason is listed", () => {
  const silent = judgeRun([testOutcome({ skip: true })], 1000, limits);
  assert.match(silent.problems.join(), /skipped without a reason/);
  const explained = judgeRun([testOutcome({ skip: "needs netns: not root" })], 1000, limits);
  assert.deepEqual(explained.problems, []);
  assert.equal(explained.skips[0]?.reason, "needs netns: not root");
});

test("a skip for want of what CI_REQUIRE names is a problem", () => {
  const { problems } = judgeRun([testOutcome({ skip: "needs chromium: none" })], 1000, limits);
  assert.match(problems.join(), /which CI_REQUIRE forbids/);
});

test("a skipped suite is listed and judged as a skipped test is", () => {
  const outcomes = [testOutcome({ isSuite: true, skip: "needs history: none" })];
  const { skips, problems } = judgeRun(outcomes, 1000, limits);
  assert.deepEqual([skips.length, problems], [1, []]);
  const strict = judgeRun(outcomes, 1000, { ...limits, required: ["history"] });
  assert.match(strict.problems.join(), /which CI_REQUIRE forbids/);
});

test("how long a run takes is a problem only for who has set a budget", () => {
  assert.deepEqual(judgeRun([testOutcome()], 1e9, limits).problems, []);
  const budget = { ...limits, budgetMs: 300_000 };
  assert.match(judgeRun([testOutcome()], 300_001, budget).problems.join(), /allows 300 s/);
  assert.deepEqual(judgeRun([testOutcome()], 300_000, budget).problems, []);
});
