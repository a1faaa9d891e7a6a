/**
 * The real platform of a client outside browsers. It reads nothing about the machine or the
 * environment, for which Deno would ask permission, and so it cannot use pino.
 */
import { randomBytes } from "node:crypto";
import { noop } from "../../model/empty.ts";
import type { Logger, Platform, Tracer } from "../platform.ts";
import { readableLogger } from "../readable-logger.ts";
import { randomFrom } from "../seeded-random.ts";
import { SteadyLogger } from "../steady-logger.ts";
import { uniqueIds } from "../unique-ids.ts";
import { LineWriter } from "./line-writer.ts";
import { nodeClock } from "./node-clock.ts";
import { nodeTimers } from "./node-timers.ts";

export function clientPlatform(
  tracer: Tracer | undefined,
  logger = warningLogger(new LineWriter()),
): Platform {
  return {
    clock: nodeClock,
    timers: nodeTimers(nodeClock),
    random: randomFromSystem(),
    ids: uniqueIds,
    logger: new SteadyLogger(readableLogger(logger)),
    tracer,
  };
}

/** Writes warnings and errors as JSON lines, in the format of a node's log. */
export function warningLogger(stream: Pick<LineWriter, "write">, bound: object = {}): Logger {
  const write = (level: number): Logger["warn"] => {
    return (message, fields = {}) => {
      const line = { level, time: Date.now(), ...bound, ...fields, msg: message };
      stream.write(`${JSON.stringify(line)}\n`);
    };
  };
  return {
    level: "warn",
    debug: noop,
    info: noop,
    warn: write(40),
    error: write(50),
    child: (fields) => warningLogger(stream, { ...bound, ...fields }),
  };
}

export function randomFromSystem(): ReturnType<typeof randomFrom> {
  const bytes = randomBytes(16);
  return randomFrom([
    bytes.readInt32LE(0),
    bytes.readInt32LE(4),
    bytes.readInt32LE(8),
    bytes.readInt32LE(12),
  ]);
}
