/** What `index`, `events` and `follows` refuse. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, event, on } from "../../src/entry/main.ts";
import { Registry } from "../../src/runtime/registry/registry.ts";

const { rang } = defineFunction({ state: {}, events: { rang: event() }, handlers: {} }).events;
const define = (parts: object) =>
  defineFunction({ state: {}, handlers: { hear: () => 1 }, ...parts });

const mistakes: readonly (readonly [string, () => unknown, RegExp])[] = [
  ["an index of names", () => define({ index: { a: "a" } }), /index.a is not a function/],
  ["an index as a list", () => define({ index: ["a"] }), /index must be a plain object/],
  ["an index without state", () => define({ state: undefined, index: {} }), /about state/],
  ["an event without a schema", () => define({ events: { a: true } }), /Standard Schema/],
  ["an event called gap", () => define({ events: { gap: event() } }), /another name/],
  [
    "events beside a query of that name",
    () => define({ events: { a: event() }, queries: { events: () => 1 } }),
    /another name/,
  ],
  ["one subscription for a list", () => define({ follows: on(rang, "hear") }), /must be a list/],
  ["an unknown handler", () => define({ follows: [on(rang, "see")] }), /none of its handlers/],
  ["an event by its name", () => on("rang" as never, "hear"), /order.events.placed/],
  ["a key for a function", () => on(rang, "k" as never, "hear"), /write on\(event/],
  [
    "a follower without its source",
    () => new Registry({ ear: define({ follows: [on(rang, "hear")] }) }),
    /ear follows the event rang .* add it to `functions`/,
  ],
];

for (const [what, make, message] of mistakes) {
  test(`${what} is refused with the way out`, () => {
    assert.throws(make, { code: "invalid_argument", message });
  });
}
