/**
 * Sets up turns over a `MemoryStore` on virtual time, with calls as short as tests need them. There is
 * no cluster, and so no transaction: a handler with state can only make calls that take no lock.
 */
import { inspect } from "node:util";
import { decodeValue, encodeValue } from "../../src/codec/value-bytes.ts";
import type { Functions } from "../../src/definition/function-definition.ts";
import type { Compute } from "../../src/platform/compute.ts";
import type { Runtime } from "../../src/runtime/feature.ts";
import { EntityAddress } from "../../src/runtime/turns/entity-address.ts";
import type { AskRequest, TurnOutcome } from "../../src/runtime/turns/ports.ts";
import { Registry } from "../../src/runtime/registry/registry.ts";
import {
  ownTurn,
  type SubmittedTurn,
  type TurnRequest,
} from "../../src/runtime/turns/turn-request.ts";
import {
  turnSettingsDefault,
  type TurnServices,
  type TurnSettings,
} from "../../src/runtime/turns/turn-services.ts";
import type { Turns } from "../../src/runtime/turns/turns.ts";
import { plainMetadata, type CallMetadata } from "../../src/model/call-metadata.ts";
import type { LatticeError } from "../../src/model/error.ts";
import type { Value } from "../../src/model/value.ts";
import type { Logger } from "../../src/platform/platform.ts";
import type { VirtualNode } from "../../src/platform/virtual/virtual-node.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { InProcessCompute } from "../../src/testing/in-process-compute.ts";
import { bareRuntime } from "./bare-runtime.ts";
import { MemoryStore } from "./memory-store.ts";

/** One call and how it ended, so far. */
export interface StagedCall {
  outcome: TurnOutcome | undefined;
  readonly turn: SubmittedTurn;
  /** "7", "handler_error", "degraded_offered" or "open". */
  readonly end: string;
}

export class TurnStage {
  readonly time = new VirtualTime({ seed: 1 });
  /** Each with its fields, on one line. */
  readonly warnings: string[] = [];
  readonly node: VirtualNode = this.time.node("a", warningsTo(this.warnings));
  readonly store = new MemoryStore(this.node.clock);
  readonly runtime: Runtime;
  readonly turns: Turns;
  /** Asks that no test function answered. */
  readonly asks: AskRequest[] = [];
  /** Why asks were cancelled. */
  readonly cancelledAsks: LatticeError[] = [];
  compute: Compute = new InProcessCompute(this.time);
  onAsk: (request: AskRequest) => Promise<Value | undefined>;
  /** In the order in which calls ended. */
  readonly ended: string[] = [];

  constructor(
    functions: Functions,
    settings: Partial<TurnSettings> = {},
    more: Partial<Runtime> = {},
  ) {
    this.onAsk = (request) => this.#askHere(request);
    const services: TurnServices = {
      registry: new Registry(functions),
      store: this.store,
      calls: {
        ask: (request, done) => {
          this.asks.push(request);
          this.onAsk(request).then(
            (value) => {
              const bytes = value === undefined ? new Uint8Array(0) : encodeValue(value);
              done({ type: "ok", value: bytes });
            },
            (error: unknown) => {
              done({ type: "failed", error: error as LatticeError });
            },
          );
          return {
            cancel: (error) => this.cancelledAsks.push(error),
          };
        },
      },
      values: { encode: encodeValue, decode: decodeValue },
      platform: this.node,
      settings: { ...turnSettingsDefault, ...settings },
    };
    this.runtime = bareRuntime(services, {
      compute: { run: (run) => this.compute.run(run) },
      ...more,
    });
    this.turns = this.runtime.turns;
  }

  /** `address` as in `cart/alice add`; `details` beside the terms of a plain call. */
  call(address: string, input?: Value, details: CallDetails = {}): StagedCall {
    const [entity = "", operation = ""] = address.split(" ");
    const [functionName = "", key = ""] = entity.split("/");
    const staged: { outcome: TurnOutcome | undefined } = { outcome: undefined };
    const turn = this.turns.submit({
      ...ownTurn({
        address: new EntityAddress(functionName, key, 0),
        operation,
        input: input === undefined ? new Uint8Array(0) : encodeValue(input),
        arrivedAt: this.node.clock.now(),
        deadlineAt: this.node.clock.now() + 60_000,
        settle: (outcome) => {
          if (staged.outcome !== undefined) throw new Error(`${address} was settled twice`);
          staged.outcome = outcome;
          this.ended.push(`${address}: ${endOf(outcome)}`);
        },
      }),
      ...details,
      metadata: metadataOf(details),
    });
    return {
      turn,
      get outcome() {
        return staged.outcome;
      },
      get end() {
        return endOf(staged.outcome);
      },
    };
  }

  /** Lets promises settle, and virtual time pass. */
  async pass(ms = 0): Promise<void> {
    await this.time.sleep(ms);
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Resolves when the call has ended; await it by `time.settled`. */
  async ending(call: StagedCall): Promise<void> {
    while (call.end === "open") await new Promise((resolve) => setImmediate(resolve));
  }

  /** Answers an ask as a node would that leads every key. */
  #askHere(request: AskRequest): Promise<Value | undefined> {
    return new Promise((resolve, reject) => {
      this.turns.submit({
        ...ownTurn({
          address: new EntityAddress(request.functionName, request.key, 0),
          operation: request.operation,
          input: request.input,
          arrivedAt: this.node.clock.now(),
          deadlineAt: this.node.clock.now() + request.timeoutMs,
          settle: (outcome) => {
            if (outcome.type === "ok") resolve(valueOf(outcome.value));
            else reject(outcome.type === "failed" ? outcome.error : new Error(outcome.type));
          },
        }),
        metadata: { ...request.metadata, caller: "", number: 0, path: "", endsAt: 0 },
      });
    });
  }
}

/** A call's own terms, and what is special about its attempt. */
export type CallDetails = Partial<Omit<TurnRequest, "metadata"> & CallMetadata>;

/** Returns a logger that keeps each warning with its fields, on one line. */
export function warningsTo(lines: string[]): Logger {
  const ignore = (): void => undefined;
  const logger: Logger = {
    level: "warn",
    debug: ignore,
    info: ignore,
    error: ignore,
    child: () => logger,
    warn: (message, fields) => lines.push(`${message} ${inspect(fields).replace(/\s+/g, " ")}`),
  };
  return logger;
}

function metadataOf(details: CallDetails): CallMetadata {
  const own = Object.entries(details).filter(([name]) => name in plainMetadata);
  return { ...plainMetadata, ...Object.fromEntries(own) };
}

function endOf(outcome: TurnOutcome | undefined): string {
  if (outcome === undefined) return "open";
  if (outcome.type === "failed") return outcome.error.code;
  if (outcome.type !== "ok") return outcome.type;
  return outcome.value.length === 0 ? "done" : JSON.stringify(valueOf(outcome.value));
}

function valueOf(bytes: Uint8Array): Value | undefined {
  return bytes.length === 0 ? undefined : decodeValue(bytes);
}
