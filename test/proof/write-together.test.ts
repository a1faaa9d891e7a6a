import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";
import { requires } from "../support/requires.ts";

test("write-together holds in smoke size", requires("chromium"), () =>
  assertHolds("write-together"),
);

test("write-together falls short when its fault is planted", requires("chromium"), () =>
  assertFallsShort("write-together"),
);
