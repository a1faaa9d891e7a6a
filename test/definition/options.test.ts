import assert from "node:assert/strict";
import { test } from "node:test";
import { boolean, checkOptions, hidden, integer } from "../../src/definition/checks/options.ts";
import { refuses } from "../support/refuses.ts";

const rules = {
  wheels: { ...integer(1, 8), default: 4 },
  lights: boolean,
  key: { wanted: "a string", accepts: (value: unknown) => typeof value === "string", got: hidden },
  driver: undefined,
};
const check = (options: unknown) => checkOptions("drive", options, rules, "{ wheels: 4 }");

test("options that are not given have their defaults, and those checked elsewhere are left out", () => {
  const defaults = { wheels: 4, lights: undefined, key: undefined };
  assert.deepEqual(check({ driver: "Ann" }), defaults);
  assert.deepEqual(check({ wheels: null, lights: undefined }), defaults);
  assert.deepEqual(check(Object.create({ wheels: 3 })), { ...defaults, wheels: 3 });
});

test("a refusal names the option and what it takes, and shows no secret", () => {
  const wrong: readonly (readonly [unknown, RegExp])[] = [
    [[], /^drive: takes an object: drive\(\{ wheels: 4 \}\)$/],
    [{ light: true }, /^drive: unknown option 'light' \(did you mean 'lights'\?\)/],
    [{ wheels: "3" }, /^drive: wheels must be an integer from 1 to 8, got the string "3": make it/],
    [{ lights: null }, /^drive: lights must be true or false, got null$/],
    [{ key: 12345 }, /^drive: key must be a string$/],
  ];
  for (const [options, message] of wrong) {
    refuses(() => check(options), "invalid_argument", message);
  }
});
