import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { EntityQueue } from "../../../src/runtime/turns/entity-queue.ts";
import type { Turn } from "../../../src/runtime/turns/turn.ts";

const step = fc.oneof(
  fc.record({ do: fc.constant("come" as const) }),
  fc.record({ do: fc.constant("shift" as const) }),
  fc.record({ do: fc.constant("drop" as const), place: fc.nat(40) }),
);

test("a queue behaves like a plain list of all who wait", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 300 }), (steps) => {
      const queue = new EntityQueue("f/k");
      const waiting: Turn[] = [];
      for (const one of steps) {
        if (one.do === "come") {
          const turn = { isQueued: false, operation: {} } as unknown as Turn;
          queue.push(turn);
          waiting.push(turn);
        } else if (one.do === "shift") {
          assert.equal(queue.shift(), waiting.shift());
        } else {
          const [turn] = waiting.splice(one.place % Math.max(1, waiting.length), 1);
          if (turn !== undefined) queue.drop(turn);
        }
        assert.equal(queue.waitingCount, waiting.length);
      }
    }),
  );
});
