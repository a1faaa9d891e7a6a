import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";

test("long-documents holds in smoke size", () => assertHolds("long-documents"));

test("long-documents falls short when its fault is planted", () =>
  assertFallsShort("long-documents"));
