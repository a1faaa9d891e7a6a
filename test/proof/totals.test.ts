import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";

test("totals holds in smoke size", () => assertHolds("totals"));

test("totals falls short when its fault is planted", () => assertFallsShort("totals"));
