/** The call engine, against the plain list of open calls that it stands for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { CallEngine, type AttemptFailure, type Call } from "../../src/routing/call-engine.ts";
import { noProgress } from "../../src/routing/retry-policy.ts";

class TestCall implements Call<TestCall, string> {
  functionName = "cart";
  key = "alice";
  number = 0;
  isOrdered = false;
  deadlineAt = 10_000;
  wasSent = false;
  isOver = false;
  tried: readonly string[] = [];
  previous: TestCall | undefined = undefined;
  next: TestCall | undefined = undefined;
  nextInOrder: TestCall | undefined = undefined;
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
);

test("in whatever order calls end, it knows what is over, and lets each leave once, in its turn", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
      const engine = newEngine();
      const open: TestCall[] = [];
      let last = 0;
      const leave = (call: TestCall | undefined): void => {
        if (call === undefined) return;
        assert.ok(!call.wasSent && !call.isOver);
        call.wasSent = true;
      };
      for (const taken of steps) {
        if ("key" in taken) {
          if (taken.isNumbered) last = engine.nextNumber();
          const call = Object.assign(new TestCall(), taken, {
            number: taken.isNumbered ? last : 0,
          });
          open.push(call);
          if (engine.begin(call)) leave(call);
        } else if (open.length > 0) leave(engine.end(open.splice(taken.ends % open.length, 1)[0]!));

        assert.deepEqual(engine.open(), open);
        assert.equal(engine.settled, open.find(({ number }) => number > 0)?.number ?? last + 1);
        for (const call of open) {
          const first = open.find(({ key, isOrdered }) => isOrdered && key === call.key);
          assert.equal(call.wasSent, !call.isOrdered || call === first);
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
