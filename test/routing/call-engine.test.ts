/** The call engine, against the plain list of open calls that it stands for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  CallEngine,
  type AttemptFailure,
  type Call,
  type Hold,
} from "../../src/routing/call-engine.ts";
import { noProgress } from "../../src/routing/retry-policy.ts";

class TestCall implements Call<TestCall, string> {
  functionName = "cart";
  key = "alice";
  number = 0;
  sequence = 0;
  isOrdered = false;
  deadlineAt = 10_000;
  isSent = false;
  isOver = false;
  tried: readonly string[] = [];
  previous: TestCall | undefined = undefined;
  next: TestCall | undefined = undefined;
  hold: Hold = "none";
  older: TestCall | undefined = undefined;
  newer: TestCall | undefined = undefined;
  newest: TestCall | undefined = undefined;
  neighbour: TestCall | undefined = undefined;
  keyHash = 0;
  attempts = noProgress({ isQuery: false, isProtected: true, whenSplit: "serve" });
  attemptsSoFar = () => this.attempts;
}

/** Of a cluster with two owners. */
function newEngine(): CallEngine<TestCall, string> {
  return new CallEngine(
    () => 0.5,
    ({ tried }) => tried.length < 2,
  );
}

const step = fc.oneof(
  fc.record({ key: fc.constantFrom("a", "b"), isNumbered: fc.boolean(), isOrdered: fc.boolean() }),
  fc.record({ ends: fc.nat() }),
  fc.record({ backsOff: fc.nat() }),
  fc.record({ wakes: fc.nat() }),
);

test("in whatever order calls fail and end, it knows what is over, and holds only calls behind one that waits", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
      const engine = newEngine();
      const open: TestCall[] = [];
      const sleeping = new Set<TestCall>();
      let last = 0;
      const before = (call: TestCall): TestCall | undefined =>
        open
          .slice(0, open.indexOf(call))
          .findLast(({ key, isOrdered }) => call.isOrdered && isOrdered && key === call.key);
      const send = (call: TestCall | undefined): void => {
        for (; call !== undefined && engine.mayLeave(call); call = engine.behind(call)) {
          assert.ok(!call.isSent && !call.isOver && before(call)?.isSent !== false);
          call.isSent = true;
        }
      };
      for (const taken of steps) {
        const pick = (at: number): TestCall | undefined => open[at % open.length];
        if ("key" in taken) {
          last = engine.nextNumber();
          const numbers = { sequence: last, number: taken.isNumbered ? last : 0 };
          const call = Object.assign(new TestCall(), taken, numbers);
          open.push(call);
          engine.begin(call);
          send(call);
        } else if ("ends" in taken) {
          for (const call of open.splice(taken.ends % open.length, 1)) send(engine.end(call));
        } else if ("wakes" in taken) {
          if (sleeping.delete(pick(taken.wakes)!)) send(pick(taken.wakes));
        } else if (pick(taken.backsOff)?.isSent === true) {
          const call = Object.assign(pick(taken.backsOff)!, { isSent: false });
          engine.failed(
            call,
            "a",
            { code: "unavailable", indeterminate: false, retryAfterMs: 1 },
            0,
          );
          sleeping.add(call);
        }

        assert.deepEqual(engine.open(), open);
        const oldest = open.find(({ number, isOrdered }) => number > 0 || isOrdered);
        assert.equal(engine.settled, oldest?.sequence ?? last + 1);
        for (const call of open) {
          assert.ok(call.isSent || sleeping.has(call) || before(call)?.isSent === false);
          const after = call.isOrdered ? (before(call)?.sequence ?? 0) : undefined;
          assert.equal(engine.orderOf(call, "me")?.after, after);
        }
      }
    }),
  );
});

test("a number whose call never began does not keep later results from being forgotten", () => {
  const engine = newEngine();
  engine.nextNumber();
  assert.equal(engine.settled, 2);
});

test("a call asks each owner once between back-offs, and the same one again when it agrees", () => {
  const engine = newEngine();
  const call = new TestCall();
  engine.begin(call);
  const fail = (target: string, code: AttemptFailure["code"]): unknown => {
    const { type } = engine.failed(
      call,
      target,
      { code, indeterminate: false, retryAfterMs: 0 },
      0,
    );
    return [type, ...call.tried];
  };
  assert.deepEqual(fail("a", "unavailable"), ["elsewhere", "a"]);
  assert.deepEqual(fail("b", "degraded_offered"), ["agree", "a"]);
  assert.deepEqual(fail("b", "unavailable"), ["wait"]);
});
