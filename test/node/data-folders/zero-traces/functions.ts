/** What the sample beside it holds. Never edit it, nor the sample. */
import { INVALID_SPAN_CONTEXT, trace } from "@opentelemetry/api";
import { crdt, defineFunction, event, on } from "latticework";
import { secret } from "../../../features/bucket/samples/functions.ts";

export const nodeOptions = {
  partitions: 4,
  secret,
  listen: { port: 0 },
  logger: "silent",
} as const;

/** Registers a tracer whose spans have ids of zeros, as OpenTelemetry's have when it records nothing. */
export function recordNothing(): void {
  const startSpan = () => trace.wrapSpanContext(INVALID_SPAN_CONTEXT);
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) as never });
}

/** @param isOpen whether the payment to "late" and its event arrive, or stay under way */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }) {
  const define = defineFunction.with({ strict: true });
  const arrival = (key: string) => (key === "late" && !isOpen ? new Promise(() => 0) : undefined);
  const account = define({
    state: { balance: crdt.counter() },
    events: { paid: event<string>() },
    handlers: {
      async add(ctx, amount: number): Promise<void> {
        if (ctx.key === "closed") ctx.fail("failed_precondition", "the account is closed");
        await arrival(ctx.key);
        ctx.state.balance.add(amount);
      },
      pay(ctx, to: string): void {
        ctx.state.balance.add(-10);
        ctx.send(account, to).add(10);
        ctx.emit("paid", to);
      },
    },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });
  const journal = define({
    state: { payees: crdt.list<string>() },
    follows: [on(account.events.paid, (_, key) => key, "book")],
    handlers: {
      async book(ctx, to: string): Promise<void> {
        await arrival(to);
        ctx.state.payees.push(to);
      },
    },
    queries: { payees: (ctx) => ctx.state.payees.toArray() },
  });
  return { account, journal };
}
