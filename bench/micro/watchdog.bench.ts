/**
 * What the watchdog and the quarantine cost a turn, as the ratio of a node with them to one without.
 * A whole call also pays for the network and its copies, so its ratio is closer to 1.
 */
import { quarantineFeature } from "../../src/features/quarantine/feature.ts";
import { realWatchdog } from "../../src/features/quarantine/real-watchdog.ts";
import { allFeatures } from "../../src/node/features.ts";
import { checkNodeOptions } from "../../src/node/options.ts";
import { silentLogger } from "../../src/platform/silent-logger.ts";
import type { Feature } from "../../src/runtime/feature.ts";
import type { Hooks } from "../../src/runtime/hooks.ts";
import { countingRuntime, request } from "../lib/bare-turns.ts";
import { drawFrom } from "../lib/key-draw.ts";
import type { Batch, Comparison, MicroBench } from "../lib/micro.ts";

export const watchdog: MicroBench = {
  name: "watchdog",
  comparisons: () => [
    comparisonOf("a handler, with ÷ without", "increment"),
    comparisonOf("an async handler, with ÷ without", "incrementLater"),
  ],
};

function comparisonOf(task: string, operation: string): Comparison {
  const settings = checkNodeOptions({ functions: {} });
  const options = { watchdog: { settings, world: realWatchdog(settings, silentLogger) } };
  let hooks: Hooks = {};
  const watching: Feature = (runtime) => (hooks = quarantineFeature(runtime, options));
  const watched = batchOf(
    operation,
    allFeatures.map((each) => (each === quarantineFeature ? watching : each)),
  );
  return {
    task,
    // Stopped after each batch, or the reference would pay for the tracking of promises too.
    subject: async (count) => {
      hooks.onNode?.({ type: "started" });
      await watched(count);
      hooks.onNode?.({ type: "stopped" });
    },
    reference: batchOf(
      operation,
      allFeatures.filter((each) => each !== quarantineFeature),
    ),
  };
}

/** Calls of one frame; asynchronous ones end before the next frame. */
const frameCount = 16;

function batchOf(operation: string, features: readonly Feature[]): Batch {
  const { turns, platform } = countingRuntime(features);
  const keys = drawFrom(undefined);
  let number = 0;
  return async (count) => {
    for (let done = 1; done <= count; done += 1) {
      turns.submit(request(keys.next(), operation, ++number, platform.clock.now()));
      if (done % frameCount !== 0 && done < count) continue;
      while (turns.inFlightCount > 0) await new Promise(setImmediate);
    }
  };
}
