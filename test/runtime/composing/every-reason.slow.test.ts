/**
 * A nested call takes effect once, however its handler began and for whatever reason it runs again.
 *
 * The rows of the table are below. Its columns are in `support/beginnings.ts`: a client's call, a send,
 * an event, a timer, `onExpire`, `whileConnected`, a task's call, `onEnd`, `each`, a webhook and a
 * source, each with and without the time and a random id in the input. In every cell, the reason finds
 * six handlers (`support/functions.ts`) at three different places. Four of them share a busy key.
 */
import { test } from "node:test";
import { testRow } from "./support/row.ts";
import type { Reason } from "./support/stage.ts";

/** Long enough for the other nodes to replace a silent primary. */
const silenceMs = 15_000;

const reasons: Record<string, Reason> = {
  "nothing goes wrong": { runs: "once" },
  "their node crashes": {
    runs: "again",
    strike: ({ cluster, primary }) => cluster.crash(primary),
  },
  "their node pauses": {
    runs: "again",
    async strike({ cluster, primary }) {
      cluster.pause(primary);
      await cluster.advance(silenceMs);
      cluster.resume(primary);
    },
  },
  "their node is split off": {
    runs: "again",
    async strike({ cluster, primary, others, release }) {
      cluster.split([primary], others);
      release();
      await cluster.advance(silenceMs);
      cluster.heal();
    },
  },
  "a handover waits for them": {
    runs: "once",
    strike: ({ cluster, primary, release }) =>
      Promise.all([cluster.leave(primary), cluster.advance(2_000).then(release)]),
  },
  "a handover cannot wait for them": {
    runs: "again",
    strike: ({ cluster, primary }) => cluster.leave(primary),
  },
  "a rolling deploy reaches their node": {
    runs: "again, in version 2",
    async prepare({ cluster, others, update }) {
      for (const node of others) await update(node).then(() => cluster.settled());
    },
    strike: ({ primary, update }) => update(primary),
  },
  "they miss their deadline": {
    runs: "again",
    deadlineMs: 10_000,
    callersRepeat: true,
    strike: ({ cluster }) => cluster.advance(11_000),
  },
  "they close a circle of calls": { runs: "again", hasCircles: true },
};

for (const [when, reason] of Object.entries(reasons))
  test(`the nested calls of handlers take effect once if ${when}`, (t) => testRow(t, reason));
