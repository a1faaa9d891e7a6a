// define.ts
import { defineFunction } from "latticework";

export const define = defineFunction.with({ whenSplit: "refuse" });
