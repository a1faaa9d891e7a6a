/**
 * One run of a route, from the request's arrival until the route answers. It is what a turn is to a handler, at a
 * fraction of the cost: it has the deadline, and names the route to the watchdog, the meter, the tracer and the log.
 */
import type { Trace } from "../../definition/contexts.ts";
import { LatticeError } from "../../model/error.ts";
import { readTraceparent } from "../../model/traceparent.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { notInWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { Logger } from "../../platform/platform.ts";
import type { LogThrottle } from "../../runtime/diagnostics/log-throttle.ts";
import type { TimedCall } from "../../runtime/hooks.ts";
import type { RefusalLog } from "../../runtime/links/refusal-log.ts";
import { logThrown, messageOf } from "../../runtime/turns/turn-failures.ts";
import { RecordedSpan } from "../../runtime/turns/turn-span.ts";

const operation = "(route)";
/** The meter and the watchdog need a key, although routes store nothing. */
const key = "route";

/** What the runs of one node share. */
export interface RunServices {
  readonly node: LatticeNode;
  readonly throttle: LogThrottle;
  /** Anybody can make a route late, by a slow upload, so this log is limited further. */
  readonly lateRoutes: RefusalLog;
  /** Is called once for each run, when it ends. */
  readonly ended: (run: RouteRun) => void;
}

export class RouteRun implements WheelEntry, TimedCall {
  readonly number: number;
  /** Whether the route's code has returned or thrown. It may go on after its deadline. */
  isOver = false;
  /** Whether the run has been counted. */
  hasEnded = false;
  // The fields of `WheelEntry`.
  expire!: () => void;
  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;
  // The fields of `TimedCall`.
  readonly operation: TimedCall["operation"];
  readonly request: TimedCall["request"];
  queuedMs = 0;
  runningMs = 0;
  hasBegun = false;
  hasRun = false;
  readonly isTimeShared = false;

  readonly #services: RunServices;
  #cpuMs = 0;
  #parent = "";
  #trace: Trace | undefined;
  #span: RecordedSpan | undefined;

  constructor(services: RunServices, functionName: string, number: number) {
    const { addresses, foundation } = services.node.parts;
    this.#services = services;
    this.number = number;
    this.operation = { name: operation, function: { name: functionName } };
    const arrivedAt = foundation.platform.clock.now();
    this.request = { address: addresses.of(functionName, key), arrivedAt };
  }

  /** The span that the route's calls continue, if the request has one. */
  get traceparent(): string | undefined {
    const isTraced = this.#trace !== undefined || this.#parent !== "";
    return isTraced ? this.#ownTrace().traceparent : undefined;
  }

  get logger(): Logger {
    const { traceId, spanId: call } = this.#ownTrace();
    const fields = { function: this.operation.function.name, key, operation, call, traceId };
    return this.#services.node.parts.foundation.platform.logger.child(fields);
  }

  /** Runs the route's code. The route is charged the time up to its first `await`. */
  begin<T>(traceparent: string | null, now: number, code: () => T): T {
    const { registry, turns, foundation } = this.#services.node.parts;
    const { clock, tracer } = foundation.platform;
    const { address, arrivedAt } = this.request;
    this.hasBegun = this.hasRun = true;
    this.queuedMs = Math.round(now - arrivedAt);
    this.#parent = readTraceparent(traceparent ?? "") ?? "";
    const span = (this.#span =
      tracer && new RecordedSpan(tracer, { address, operation }, this.#parent));
    this.#trace = span?.trace;
    const site = { entity: address.name, operation, lifetime: this } as const;
    const { spentMs } = turns.meter;
    try {
      return registry.userCode.watch(site, span === undefined ? code : () => span.run(code));
    } finally {
      // The handlers that it has called meanwhile have been charged themselves.
      this.#cpuMs = Math.max(0, clock.now() - now - (turns.meter.spentMs - spentMs));
    }
  }

  /** Runs a listener of the route's WebSocket. */
  runListener<T>(listener: () => T): T {
    const site = { entity: this.request.address.name, operation } as const;
    return this.#services.node.registry.userCode.watch(site, listener);
  }

  threw(thrown: unknown): void {
    this.logFailure("a route failed", thrown);
    this.end(new LatticeError("handler_error", messageOf(thrown)));
  }

  missedDeadline(error: LatticeError): void {
    const fields = { function: this.operation.function.name };
    this.#services.lateRoutes.warn("a route has missed its deadline", "", fields);
    this.end(error);
  }

  logFailure(message: string, thrown: unknown): void {
    if (this.#services.throttle.admits(message)) logThrown(this.logger, message, thrown);
  }

  /** Counts the request, the first time that it is called. */
  end(error?: LatticeError): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#services.ended(this);
    this.#span?.end(error);
    const { turns, hooks, foundation } = this.#services.node.parts;
    const totalMs = foundation.platform.clock.now() - this.request.arrivedAt;
    const wholeMs = Math.round(totalMs);
    if (this.hasRun) {
      this.runningMs = wholeMs - this.queuedMs;
      this.#meter(error);
    } else this.queuedMs = wholeMs;
    const { latencies } = turns.outcomes;
    if (latencies.isWanted) latencies.note(this.operation.function.name, totalMs);
    for (const onTimed of hooks.onTimed) onTimed(this, wholeMs, error?.code ?? "ok");
  }

  #meter(error: LatticeError | undefined): void {
    const { meter } = this.#services.node.parts.turns;
    const { address } = this.request;
    const cpuMs = this.#cpuMs;
    meter.metering.ended(address, 0, 0);
    meter.metering.spent(address, cpuMs);
    meter.bill({ address, principal: "", calls: 1, failures: error ? 1 : 0, cpuMs });
    if (error === undefined) return;
    meter.metering.failed(address);
    meter.failures.noteOutsideTurn(address.functionName, operation, key, error);
  }

  #ownTrace(): Trace {
    return (this.#trace ??= this.#services.node.parts.turns.spanBelow(this.#parent));
  }
}
