import { test } from "node:test";
import { assertFallsShort, assertHolds } from "../support/prove.ts";
import { requires } from "../support/requires.ts";

const needs = requires("chromium");

test("console holds in smoke size", needs, () => assertHolds("console"));

test("console falls short when its fault is planted", needs, () => assertFallsShort("console"));
