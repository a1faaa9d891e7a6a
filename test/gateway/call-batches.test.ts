import assert from "node:assert/strict";
import { test } from "node:test";
import { batchingCalls } from "../../src/gateway/call-batches.ts";
import type { HttpRequest } from "../../src/transport/http.ts";

test("calls after the first of a poll wait for its end, in order, and health checks do not", async () => {
  const begun: string[] = [];
  const answer = batchingCalls(
    async ({ target }) => {
      begun.push(target);
      return { status: 204, headers: {}, body: "" };
    },
    { afterPoll: setImmediate },
  );
  for (let poll = 0; poll < 2; poll++) {
    const targets = ["/fn/a", "/fn/b", "/healthz/ready", "/fn/c"];
    const answers = targets.map((target) => answer({ target } as HttpRequest));
    await answers[0];
    assert.deepEqual(begun.splice(0), ["/fn/a", "/healthz/ready"]);
    await Promise.all(answers);
    assert.deepEqual(begun.splice(0), ["/fn/b", "/fn/c"]);
  }
});
