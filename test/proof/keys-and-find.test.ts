import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";

test("keys-and-find holds in smoke size", () => assertHolds("keys-and-find"));

test("keys-and-find falls short when its fault is planted", () =>
  assertFallsShort("keys-and-find"));
