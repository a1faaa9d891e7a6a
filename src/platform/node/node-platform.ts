/** The real platform of a node: that of a client, and what measures the process. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Logger, LogLevel, NodePlatform, Tracer } from "../platform.ts";
import { traceIdsFrom } from "../trace-ids.ts";
import { clientPlatform, randomFromSystem } from "./client-platform.ts";
import { ownOldSpaceMax } from "./heap-limit.ts";
import { nodeClock } from "./node-clock.ts";
import { NodeLoopDelay } from "./node-loop-delay.ts";
import { nodeMemory } from "./node-memory.ts";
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
  const logger = options.logger ?? pinoLogger({ level: options.logLevel ?? "info" });
  let acceptedCount = 0;
  const onAccepted = (): void => void (acceptedCount += 1);
  subscribe("net.server.socket", onAccepted);
  return {
    ...clientPlatform(options.tracer, logger),
    clock: { ...nodeClock, acceptedCount: () => acceptedCount },
    loopDelay,
    traceIds: traceIdsFrom(randomFromSystem()),
    heapBytesMax,
    memory: nodeMemory(heapBytesMax),
    close() {
      loopDelay.close();
      unsubscribe("net.server.socket", onAccepted);
    },
  };
}
