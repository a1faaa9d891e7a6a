/** How index builds and missing standbys are worded, on statuses that are made up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { buildRemarks, missingStandbyRemarks } from "../../src/gateway/views/index-builds.ts";

const older = { node: "old" };

test("all builds for a purpose make one line, with the progress of the slowest", () => {
  const statuses = [
    older,
    {
      node: "a",
      indexBuilds: [
        { function: "user", purpose: "takeover", share: 0.9 },
        { function: "order", purpose: "searches", share: 0.999 },
      ],
    },
    { node: "b", indexBuilds: [{ function: "order", purpose: "takeover", share: 0.25 }] },
  ] as const;
  const said = (["searches", "takeover", "deploy"] as const).map((purpose) =>
    buildRemarks(statuses, purpose).map(({ what }) => what),
  );
  assert.deepEqual(said, [
    ["a builds the index of order while searches wait: 99 % done"],
    ["a, b build the indexes of order, user for a takeover: 25 % done"],
    [],
  ]);
});

test("a line names only the first of many functions", () => {
  const indexBuilds = ["a", "b", "c", "d", "e", "f", "g"].map(
    (name) => ({ function: name, purpose: "deploy", share: 0 }) as const,
  );
  const [remark] = buildRemarks([{ node: "n", indexBuilds }], "deploy");
  assert.match(remark!.what, /the indexes of a, b, c, d, e and 2 more for/);
});

test("a crash costs the time that the slowest node needs for all its missing indexes", () => {
  const order = { function: "order", buildMs: 9_000 };
  const [remark] = missingStandbyRemarks([
    older,
    { node: "a", missingStandbys: [order, { function: "user", buildMs: 3_000 }] },
    { node: "b", missingStandbys: [order] },
  ]);
  assert.match(remark!.what, /^a, b have too little memory .* of order, user .* about 12 s$/);
  assert.deepEqual(missingStandbyRemarks([older]), []);
});
