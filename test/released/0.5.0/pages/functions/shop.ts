// shop.ts
import { defineFunction, LatticeError } from "latticework";
import { account } from "./functions.ts";

export const shop = defineFunction({
  handlers: {
    async buy(ctx, { buyer, amount }: { buyer: string; amount: number }) {
      try {
        await ctx.get(account, buyer).transfer({ to: "shop", amount });
      } catch (error) {
        if (error instanceof LatticeError && error.code === "failed_precondition")
          ctx.fail(error.code, "the payment was declined");
        throw error;
      }
    },
  },
});
