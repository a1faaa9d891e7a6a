import assert from "node:assert/strict";
import { test } from "node:test";
import { warningLogger } from "../../src/platform/node/client-platform.ts";
import { pinoLogger } from "../../src/platform/node/pino-logger.ts";
import { readableLogger } from "../../src/platform/readable-logger.ts";

test("a client logs the same lines as a node", () => {
  const lines: string[] = [];
  const stream = { write: (line: string) => void lines.push(line.replace(/"time":\d+/, "")) };
  const error = new Error("no", { cause: 1n });
  for (const logger of [warningLogger(stream), pinoLogger({ level: "warn", stream })].map(
    readableLogger,
  )) {
    logger.info("unseen");
    logger.warn("at ws://ann:secret@host");
    logger.child({ node: "a" }).error("failed", { error, token: "secret" });
  }
  assert.equal(lines.length, 4);
  assert.deepEqual(lines.slice(0, 2), lines.slice(2));
});
