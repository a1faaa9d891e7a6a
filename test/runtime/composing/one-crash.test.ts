/** The corner of the table in `every-reason.slow.test.ts` that is cheap enough for the quick tier. */
import { test } from "node:test";
import { testRow } from "./support/row.ts";

test("the nested calls of a client's call and of a timer take effect once after a crash", (t) =>
  testRow(t, { runs: "again", strike: ({ cluster, primary }) => cluster.crash(primary) }, [
    "a client's call",
    "a timer",
  ]));
