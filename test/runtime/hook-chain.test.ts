import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext, runInContext } from "node:vm";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { HookChain } from "../../src/runtime/hook-chain.ts";
import { HookLists } from "../../src/runtime/hooks.ts";
import { Registry } from "../../src/runtime/registry/registry.ts";

test("a function runs the hooks of the features that it uses, in order, also after a deploy", () => {
  const defined = (cache: boolean) =>
    defineFunction({ cache, state: { count: crdt.counter() }, handlers: {} });
  const registry = new Registry({ plain: defined(false), cached: defined(true) });
  const calls: string[] = [];
  const noting = (name: string) => ({ afterTurn: () => void calls.push(name) });
  const hooks = new HookLists();
  hooks.add(noting("first"));
  hooks.add({ ifUsed: { by: ({ settings }) => settings.cache, ...noting("cache") } });
  hooks.add(noting("last"));
  const trace = (name: string) => {
    hooks.of(registry.find(name)).afterTurn(undefined as never);
    return calls.splice(0).join();
  };
  assert.deepEqual([trace("plain"), trace("cached")], ["first,last", "first,cache,last"]);
  registry.replace({ plain: defined(true) });
  assert.equal(trace("plain"), "first,cache,last");
});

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
