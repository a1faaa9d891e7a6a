/** A release that needs an index of its own. */
import { defineOrder } from "./functions.ts";

export const functions = { order: defineOrder(2) };
