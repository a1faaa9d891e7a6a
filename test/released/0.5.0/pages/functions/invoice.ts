// invoice.ts
import { crdt, defineFunction } from "latticework";

const { PAYMENTS_URL = "", PAYMENTS_KEY = "" } = process.env;

export const invoice = defineFunction({
  state: { paid: crdt.flag() },
  handlers: {
    async pay(ctx, cents: number) {
      const id = ctx.callId ?? ctx.fail("failed_precondition", "call this with protection");
      const response = await fetch(`${PAYMENTS_URL}/charges`, {
        method: "POST",
        headers: { authorization: `Bearer ${PAYMENTS_KEY}`, "idempotency-key": id },
        body: JSON.stringify({ invoice: ctx.key, cents }),
        signal: ctx.signal,
      });
      if (!response.ok) ctx.fail("failed_precondition", "the payment was declined");
      ctx.state.paid.enable();
    },
  },
});
