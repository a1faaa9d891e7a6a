/** The span of a turn, in the trace of its caller or in a new one. */
import type { Trace } from "../../definition/contexts.ts";
import type { LatticeError } from "../../model/error.ts";
import {
  firstFlags,
  isTraceparent,
  spanIdDigits,
  spanIdOf,
  traceFlagsOf,
  traceIdDigits,
  traceIdOf,
  traceparentOf,
} from "../../model/traceparent.ts";
import type { Span, Tracer } from "../../platform/platform.ts";
import { spanOf } from "../../platform/traced-call.ts";
import type { TurnRequest } from "./turn-request.ts";
import type { TurnServices } from "./turn-services.ts";

/**
 * Creates the ids of a child span without recording the span.
 * @param parent a traceparent; anything else starts a new trace
 */
export function spanBelow(
  parent: string,
  { platform, settings }: Pick<TurnServices, "platform" | "settings">,
): Trace {
  const { traceIds } = platform;
  const isRoot = !isTraceparent(parent);
  const traceId = isRoot ? traceIds.hex(traceIdDigits) : traceIdOf(parent);
  const spanId = traceIds.hex(spanIdDigits);
  // A node records no spans itself, but passes the flags on to those that do.
  const flags = isRoot ? firstFlags(traceId, settings.traceShare) : traceFlagsOf(parent);
  return Object.freeze({ traceId, spanId, traceparent: traceparentOf(traceId, spanId, flags) });
}

/** The span of a turn from its arrival to its answer, used when the program has a tracer. */
export class RecordedSpan {
  /** Is `undefined` if the tracer has given no valid ids. The turn then makes its own. */
  readonly trace: Trace | undefined;
  readonly #tracer: Tracer;
  readonly #span: Span;
  /** The child span that covers the wait for replication. */
  #copies: Span | undefined;

  constructor(
    tracer: Tracer,
    { address, operation }: Pick<TurnRequest, "address" | "operation">,
    parent: string,
  ) {
    const { functionName, key } = address;
    this.#tracer = tracer;
    this.#span = tracer.begin(spanOf({ functionName, key, operation }, "server", parent));
    const { traceparent } = this.#span;
    if (traceparent === "") return;
    const ids = { traceId: traceIdOf(traceparent), spanId: spanIdOf(traceparent) };
    this.trace = Object.freeze({ ...ids, traceparent });
  }

  run<T>(code: () => T): T {
    return this.#span.run(code);
  }

  waitsForCopies(): void {
    const parent = this.trace?.traceparent ?? "";
    this.#copies = this.#tracer.begin({ name: "copies", kind: "internal", parent });
  }

  end(error: LatticeError | undefined): void {
    this.#copies?.end(error);
    this.#span.end(error);
  }
}
