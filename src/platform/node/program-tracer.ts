/** Records spans with the OpenTelemetry provider that the program has set up. */
import type * as OpenTelemetry from "@opentelemetry/api";
import type { Context, SpanContext } from "@opentelemetry/api";
import { spanIdOf, traceFlagsOf, traceIdOf, traceparentOf } from "../../model/traceparent.ts";
import type { Span, Tracer } from "../platform.ts";

type Api = typeof OpenTelemetry;

/** The global key under which every copy of the OpenTelemetry API keeps registered providers. */
const registered = Symbol.for("opentelemetry.js.api.1");

/**
 * Returns a tracer for the program's OpenTelemetry provider. If no provider is registered, returns
 * `undefined` without loading OpenTelemetry.
 */
export async function programTracer(): Promise<Tracer | undefined> {
  const found = (globalThis as Record<symbol, { readonly trace?: unknown } | undefined>)[
    registered
  ];
  return found?.trace === undefined ? undefined : tracerOf(await import("@opentelemetry/api"));
}

function tracerOf(api: Api): Tracer {
  const tracer = api.trace.getTracer("latticework");
  const kinds = {
    client: api.SpanKind.CLIENT,
    server: api.SpanKind.SERVER,
    internal: api.SpanKind.INTERNAL,
  };
  return {
    begin({ name, kind, parent, attributes }) {
      const above = parent === undefined ? api.context.active() : below(api, parent);
      const options = { kind: kinds[kind], ...(attributes === undefined ? {} : { attributes }) };
      const span = tracer.startSpan(name, options, above);
      const inside = api.trace.setSpan(above, span);
      return {
        traceparent: textOf(span.spanContext()),
        run: (code) => api.context.with(inside, code),
        end(error) {
          if (error !== undefined) {
            span.setAttribute("error.type", error.code);
            span.setStatus({ code: api.SpanStatusCode.ERROR, message: error.message });
          }
          span.end();
        },
      } satisfies Span;
    },
  };
}

function below({ ROOT_CONTEXT, trace }: Api, parent: string): Context {
  if (parent === "") return ROOT_CONTEXT;
  return trace.setSpanContext(ROOT_CONTEXT, {
    traceId: traceIdOf(parent),
    spanId: spanIdOf(parent),
    traceFlags: parseInt(traceFlagsOf(parent), 16),
    isRemote: true,
  });
}

function textOf({ traceId, spanId, traceFlags }: SpanContext): string {
  return traceparentOf(traceId, spanId, traceFlags.toString(16).padStart(2, "0"));
}
