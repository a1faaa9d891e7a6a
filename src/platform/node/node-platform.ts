/** The real platform of a Node.js process, for nodes and for clients in Node. */
import { randomBytes } from "node:crypto";
import type { Logger, LogLevel, NodePlatform, Tracer } from "../platform.ts";
import { randomFrom } from "../seeded-random.ts";
import { traceIdsFrom } from "../trace-ids.ts";
import { SteadyLogger } from "../steady-logger.ts";
import { uniqueIds } from "../unique-ids.ts";
import { ownOldSpaceMax } from "./heap-limit.ts";
import { nodeClock } from "./node-clock.ts";
import { NodeLoopDelay } from "./node-loop-delay.ts";
import { nodeMemory } from "./node-memory.ts";
import { nodeTimers } from "./node-timers.ts";
import { pinoLogger } from "./pino-logger.ts";

export interface NodePlatformOptions {
  /** The lowest level that is logged. @default "info" */
  readonly logLevel?: LogLevel | "silent";
  /** A logger to use instead of the default, which writes JSON lines to stderr. */
  readonly logger?: Logger;
  readonly tracer?: Tracer | undefined;
}

export interface RealPlatform extends NodePlatform {
  /** Stops sampling the event loop. Timers are not cancelled. */
  close(): void;
}

export function nodePlatform(options: NodePlatformOptions = {}): RealPlatform {
  const loopDelay = new NodeLoopDelay();
  const heapBytesMax = ownOldSpaceMax();
  return {
    clock: nodeClock,
    timers: nodeTimers(nodeClock),
    random: randomFromSystem(),
    ids: uniqueIds,
    logger: new SteadyLogger(options.logger ?? pinoLogger({ level: options.logLevel ?? "info" })),
    loopDelay,
    tracer: options.tracer,
    traceIds: traceIdsFrom(randomFromSystem()),
    heapBytesMax,
    memory: nodeMemory(heapBytesMax),
    close() {
      loopDelay.close();
    },
  };
}

function randomFromSystem(): ReturnType<typeof randomFrom> {
  const bytes = randomBytes(16);
  return randomFrom([
    bytes.readInt32LE(0),
    bytes.readInt32LE(4),
    bytes.readInt32LE(8),
    bytes.readInt32LE(12),
  ]);
}
