/** The command line of the proofs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { prove } from "../support/prove.ts";
import { promises } from "./targets.ts";

test("without a name every proof is listed with what it shows", async () => {
  const { code, output } = await prove();
  assert.equal(code, 0);
  for (const [name, says] of Object.entries(promises)) {
    assert.ok(`\n${output}`.includes(`\n${name}\n    ${says}\n`), name);
  }
});

test("an unknown name, and an option that does not exist, are refused", async () => {
  const unknown = await prove("flihgts");
  assert.equal(unknown.code, 2);
  assert.match(unknown.output, /no such proof: flihgts/);
  const option = await prove("flights", "--smok");
  assert.equal(option.code, 2);
  assert.match(option.output, /--smok/);
  const runs = await prove("flights", "--runs", "no");
  assert.equal(runs.code, 2);
  assert.match(runs.output, /--runs takes a whole number from 1/);
});
