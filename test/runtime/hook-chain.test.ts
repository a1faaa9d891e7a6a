import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext, runInContext } from "node:vm";
import { HookChain } from "../../src/runtime/hook-chain.ts";

for (const strings of [true, false]) {
  test(`hooks run in order where generated code is ${strings ? "allowed" : "forbidden"}`, (t) => {
    const context = createContext({}, { codeGeneration: { strings } });
    t.mock.method(globalThis, "Function", runInContext("Function", context) as typeof Function);
    const trace = (extent: "all" | "until an answer") => {
      const calls: string[] = [];
      const hook = (name: string, answer?: string) => (a: number, b: number, c: number) => {
        calls.push(`${name} ${a}${b}${c}`);
        return answer;
      };
      const chain = new HookChain<ReturnType<typeof hook>>("hook", extent);
      assert.equal(chain.run(1, 2, 3), undefined);
      chain.push(hook("second", "no"));
      chain.push(hook("third", "yes"));
      chain.unshift(hook("first"));
      return [chain.run(1, 2, 3), ...calls];
    };
    assert.deepEqual(trace("all"), [undefined, "first 123", "second 123", "third 123"]);
    assert.deepEqual(trace("until an answer"), ["no", "first 123", "second 123"]);
  });
}
