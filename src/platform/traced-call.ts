/** Wraps a call in a tracing span that lasts from when it is made until it is answered. */
import { LatticeError } from "../model/error.ts";
import type { SpanStart, Tracer } from "./platform.ts";

/** The fields of a call that are recorded in its tracing span. */
export interface TraceableCall {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
}

interface OutgoingCall extends TraceableCall {
  readonly options: { readonly traceparent?: string | null | undefined };
}

export function spanOf(
  { functionName, key, operation }: TraceableCall,
  kind: SpanStart["kind"],
  parent: string | undefined,
): SpanStart {
  const name = `${functionName}.${operation}`;
  const service = { "rpc.system": "latticework", "rpc.service": functionName };
  const attributes = { ...service, "rpc.method": operation, "latticework.key": key };
  return { name, kind, parent, attributes };
}

/** Wraps `make` so that each call is recorded in a client span. */
export function traced<C extends OutgoingCall, T>(
  tracer: Tracer,
  make: (call: C) => Promise<T>,
): (call: C) => Promise<T> {
  return async (call) => {
    const span = tracer.begin(spanOf(call, "client", call.options.traceparent ?? undefined));
    try {
      const traceparent = span.traceparent || call.options.traceparent;
      const result = await make({ ...call, options: { ...call.options, traceparent } });
      span.end();
      return result;
    } catch (error) {
      span.end(error instanceof LatticeError ? error : undefined);
      throw error;
    }
  };
}
