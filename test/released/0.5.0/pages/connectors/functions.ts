// functions.ts
import { crdt, defineFunction, event, on } from "latticework";
import { defineSink, defineSource, redisStream } from "latticework/connectors";

const url = process.env["REDIS_URL"] ?? "redis://127.0.0.1:6379";

export const meter = defineFunction({
  state: { watts: crdt.max() },
  events: { peak: event<{ meter: string; watts: number }>() },
  handlers: {
    read(ctx, watts: number) {
      if (watts > (ctx.state.watts.value ?? 0)) ctx.emit("peak", { meter: ctx.key, watts });
      ctx.state.watts.observe(watts);
    },
  },
});

export const readings = defineSource({
  from: redisStream({ url, stream: "readings" }),
  to: meter,
  handler: "read",
  route: ({ fields }) => ({ key: fields["meter"]!, input: Number(fields["watts"]) }),
});

export const peaks = defineSink({
  to: redisStream({ url, stream: "peaks" }),
  follows: [on(meter.events.peak, (peak) => peak.meter, "put")],
});
