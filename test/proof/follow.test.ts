import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";

test("follow holds in smoke size", () => assertHolds("follow"));

test("follow falls short when its fault is planted", () => assertFallsShort("follow"));
