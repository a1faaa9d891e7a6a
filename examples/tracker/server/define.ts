/**
 * Defines all functions as strict, which gives them the safe defaults. Without those, two people
 * could take one username while the network is split, and lists would not stay current.
 */
import { defineFunction } from "latticework";

export const define = defineFunction.with({ strict: true });
