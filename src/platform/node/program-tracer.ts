/**
 * Records spans with the OpenTelemetry provider that the program has set up. Whatever that provider
 * returns or throws, the call goes on as it would without tracing.
 */
import type * as OpenTelemetry from "@opentelemetry/api";
import type { Context, SpanContext } from "@opentelemetry/api";
import {
  isTraceparent,
  spanIdOf,
  traceFlagsOf,
  traceIdOf,
  traceparentOf,
} from "../../model/traceparent.ts";
import type { Span, SpanStart, Tracer } from "../platform.ts";

type Api = typeof OpenTelemetry;

/**
 * What the program has registered. A copy of the API ignores this if an older copy has written it, and
 * the SDK often demands an older API than a fresh install gives us. So it is used directly, and only
 * with methods that version 1.0 has.
 */
interface Registered {
  readonly trace?: OpenTelemetry.TracerProvider;
  readonly context?: OpenTelemetry.ContextManager;
  readonly diag?: OpenTelemetry.DiagLogger;
}

/** The global key under which every copy of the OpenTelemetry API keeps registered providers. */
const registeredKey = Symbol.for("opentelemetry.js.api.1");

const unrecorded: Span = { traceparent: "", run: (code) => code(), end: () => undefined };

/**
 * Returns a tracer for the program's OpenTelemetry provider. If no provider is registered, returns
 * `undefined` without loading OpenTelemetry.
 */
export async function programTracer(): Promise<Tracer | undefined> {
  const registered = (globalThis as Record<symbol, Registered | undefined>)[registeredKey];
  if (registered?.trace === undefined) return undefined;
  const tracer = registered.trace.getTracer("latticework");
  const api = await import("@opentelemetry/api");
  return {
    begin: (start) =>
      orReport(registered, () => begin(api, registered, tracer, start)) ?? unrecorded,
  };
}

function begin(
  api: Api,
  registered: Registered,
  tracer: OpenTelemetry.Tracer,
  { name, kind, parent, attributes }: SpanStart,
): Span {
  const { context } = registered;
  const { CLIENT, SERVER, INTERNAL } = api.SpanKind;
  const kinds = { client: CLIENT, server: SERVER, internal: INTERNAL };
  const above = parent === undefined ? (context?.active() ?? api.ROOT_CONTEXT) : below(api, parent);
  const options = { kind: kinds[kind], ...(attributes === undefined ? {} : { attributes }) };
  const span = tracer.startSpan(name, options, above);
  const inside = api.trace.setSpan(above, span);
  return {
    traceparent: textOf(span.spanContext()),
    run: (code) => (context === undefined ? code() : context.with(inside, code)),
    end: (error) =>
      orReport(registered, () => {
        if (error !== undefined) {
          span.setAttribute("error.type", error.code);
          span.setStatus({ code: api.SpanStatusCode.ERROR, message: error.message });
        }
        span.end();
      }),
  };
}

/** Runs code of the SDK, which lets the errors of samplers and span processors through. */
function orReport<T>(registered: Registered, code: () => T): T | undefined {
  try {
    return code();
  } catch (error) {
    registered.diag?.error("latticework could not record a span", error);
    return undefined;
  }
}

function below({ ROOT_CONTEXT, trace }: Api, parent: string): Context {
  if (!isTraceparent(parent)) return ROOT_CONTEXT;
  return trace.setSpanContext(ROOT_CONTEXT, {
    traceId: traceIdOf(parent),
    spanId: spanIdOf(parent),
    traceFlags: parseInt(traceFlagsOf(parent), 16),
    isRemote: true,
  });
}

/** A tracer that records nothing gives ids of zeros, and OpenTelemetry allows ids in upper case. */
function textOf({ traceId, spanId, traceFlags }: SpanContext): string {
  const flags = traceFlags.toString(16).padStart(2, "0");
  const text = traceparentOf(traceId, spanId, flags).toLowerCase();
  return isTraceparent(text) ? text : "";
}
