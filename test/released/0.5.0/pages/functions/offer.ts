// offer.ts
import { defineFunction } from "latticework";

const price = new URL("./price.js", import.meta.url);

export const offer = defineFunction({
  handlers: {
    total: (ctx, order: { quantity: number; each: number }) =>
      ctx.compute<number>(price, order, { timeoutMs: 5_000 }),
  },
});
