/** `latticework bench cart add`: how fast your own functions are, from one client. */
import type { Functions } from "latticework";
import type { Client } from "latticework/client";
import { connectedToAll } from "../connected.ts";
import { durationOf } from "../duration.ts";
import { givenNode } from "../given-node.ts";
import { Latencies } from "../latencies.ts";
import { operationOf } from "../operation-of.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { inputOf } from "../values.ts";

const secondsMax = 600;
const concurrencyMax = 10_000;
const keysMax = 1_000_000;

interface Load {
  readonly seconds: number;
  readonly concurrency: number;
  readonly keys: number;
}

interface Tally {
  readonly latencies: Latencies;
  /** The number of failed calls, by error code. */
  readonly failures: Map<string, number>;
}

export const run: RunVerb = async (invocation, terminal) => {
  const load = {
    seconds: secondsOf(String(invocation.options["seconds"])),
    concurrency: numberOf(invocation, "concurrency", concurrencyMax),
    keys: numberOf(invocation, "keys", keysMax),
  };
  const [functionName = ""] = invocation.words;
  const tally = { latencies: new Latencies(), failures: new Map<string, number>() };
  const seconds = await connectedToAll(invocation, async (client, isForwarded) => {
    if (isForwarded) {
      terminal.comment(
        `${terminal.paint("yellow", "●")} One node forwards these calls. To call all nodes ` +
          "directly, run this where they can be reached, with the observe grant.",
      );
    }
    const startedAt = performance.now();
    const passed = (): number => (performance.now() - startedAt) / 1_000;
    const timer = setInterval(() => {
      const time = `${Math.round(passed())} of ${load.seconds} s`;
      terminal.progress(`${time}, ${tally.latencies.count} calls`);
    }, 1_000);
    await apply(client, invocation.words, load, tally).finally(() => {
      clearInterval(timer);
    });
    return passed();
  });
  const { latencies, failures } = tally;
  const result = {
    callsPerSecond: Math.round(latencies.count / seconds),
    p50Ms: latencies.quantile(0.5),
    p99Ms: latencies.quantile(0.99),
    maxMs: latencies.quantile(1),
    failures: Object.fromEntries(failures),
  };
  terminal.result(result, () => {
    const { callsPerSecond, p50Ms, p99Ms, maxMs } = result;
    const failed = [...failures].map(([code, count]) => `\n  failed: ${count} ${code}`);
    return (
      `${callsPerSecond.toLocaleString("en-US")} calls/s  half within ${p50Ms} ms, ` +
      `99 % within ${p99Ms} ms, all within ${maxMs} ms${failed.join("")}`
    );
  });
  terminal.next(["top", functionName, ...givenNode(invocation)]);
};

/** Generates the load: `concurrency` loops cycle through the keys, each with one call in flight. */
async function apply(
  client: Client<Functions>,
  [functionName = "", operation = "", input]: readonly string[],
  { seconds, concurrency, keys }: Load,
  { latencies, failures }: Tally,
): Promise<void> {
  const value = input === undefined ? undefined : inputOf(input);
  const until = performance.now() + seconds * 1_000;
  let turn = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() < until) {
      turn += 1;
      const call = operationOf(client.get(functionName, `bench-${turn % keys}`), operation);
      const sentAt = performance.now();
      try {
        await call(value);
        latencies.add(performance.now() - sentAt);
      } catch (error) {
        const { code = "internal" } = error as { readonly code?: string };
        if (code === "not_found") throw error;
        failures.set(code, (failures.get(code) ?? 0) + 1);
      }
    }
  };
  await Promise.all(Array.from({ length: concurrency }, loop));
}

function secondsOf(text: string): number {
  const seconds = Number(text) || durationOf("--seconds", text) / 1_000;
  if (seconds >= 1 && seconds <= secondsMax) return seconds;
  throw new UsageError(`--seconds takes from 1 to ${secondsMax} seconds`);
}

function numberOf({ options }: Invocation, name: string, max: number): number {
  const number = Number(options[name]);
  if (Number.isInteger(number) && number >= 1 && number <= max) return number;
  throw new UsageError(`--${name} takes a whole number from 1 to ${max}`);
}
