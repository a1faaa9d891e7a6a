/** A release that knows neither labels nor partial tokens still keeps a session's calls. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { labelFor, withSearched } from "../../src/model/log-position.ts";
import { SessionPositions } from "../../src/routing/session-positions.ts";
import { readToken } from "../../src/wire/session-token.ts";
import { buildRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

test("0.7.0 reads every position of today's replies and tokens", requires("history"), async () => {
  const file = path.join(
    await buildRelease(releases["0.7.0"]),
    "dist/routing/session-positions.js",
  );
  const { SessionPositions: Older } = (await import(pathToFileURL(file).href)) as {
    SessionPositions: typeof SessionPositions;
  };
  const all = Array.from({ length: 1_024 }, (_, partition) => ({
    partition,
    mark: { term: { number: 1, process: `node-${partition % 3}#17` }, position: partition },
  }));
  const positionsOf = (session: SessionPositions) =>
    [...readToken(session.token(1_024)).positions].map(([partition, mark]) => ({
      partition,
      mark,
    }));
  const reply = withSearched([...all.slice(0, 2), labelFor(1, "confirmed")], all.slice(2, 99));
  const [older, today] = [new Older(""), new SessionPositions("")];
  for (const session of [older, today]) session.note(reply);
  assert.deepEqual(positionsOf(older), all.slice(0, 99));
  assert.deepEqual(positionsOf(new Older(today.token(1_024))), all.slice(0, 99));

  today.note([labelFor(0, "searched"), ...all]);
  const next = new SessionPositions(today.token(1_024));
  next.note(all.slice(2, 4));
  assert.deepEqual(positionsOf(new Older(next.token(1_024))), all.slice(0, 4));
});
