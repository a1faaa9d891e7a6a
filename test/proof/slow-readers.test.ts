import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";

test("slow-readers holds in smoke size", () => assertHolds("slow-readers"));

test("slow-readers falls short when its fault is planted", () => assertFallsShort("slow-readers"));
