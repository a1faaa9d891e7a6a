/**
 * `http`: a cluster as programs see it that know nothing of Latticework. Everything is asked by curl
 * or read by a tool that others have written; calls go to nodes in turn, whoever leads the key.
 *
 *   curl calls ─▶ each again, with its key ─▶ curl follows at one node, breaks off, resumes at another
 *             ─▶ a parser reads /metrics ─▶ a validator reads /openapi.json
 *
 * Control: a reader who comes back gets what he has already.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { Validator } from "@seriousme/openapi-schema-validator";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { Plant } from "../../support/plant.ts";
import { scrapeMetrics } from "../../support/scrape-metrics.ts";
import { exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

const shell = promisify(execFile);
const path = "/fn/poll/http";

async function curl(...args: readonly string[]): Promise<string> {
  return (await shell("curl", ["-sS", ...args])).stdout;
}

/** Follows the state until the first event; `lastId` is that of the last one seen. */
async function firstEvent(
  origin: string,
  lastId: string,
  begun?: () => Promise<unknown>,
): Promise<{ readonly id: string; readonly data: string }> {
  const headers = ["accept: text/event-stream", `last-event-id: ${lastId}`];
  const reader = spawn("curl", ["-sSN", ...headers.flatMap((one) => ["-H", one]), origin + path], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  try {
    const event = once(reader.stdout, "data");
    await begun?.();
    const [text] = (await event) as [Buffer];
    const [, id = "", data = ""] = /^id: (\S+)\ndata: (.*)$/m.exec(text.toString()) ?? [];
    return { id, data };
  } finally {
    reader.kill();
  }
}

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  const callCount = smoke ? 20 : targets.http.calls;
  const plant = control ? forgetfulStreams() : undefined;
  const args = ["--port", "0", "--functions", "test/proof/support/polls/functions.ts"];
  const options = { root: plant?.root };
  const nodes: NodeProcess[] = [];
  try {
    nodes.push(await NodeProcess.start(args, options));
    for (let more = 0; more < 2; more += 1) {
      nodes.push(await NodeProcess.start([...args, "--join", nodes[0]!.address], options));
    }
    const origins = nodes.map(({ address }) => address.replace("ws:", "http:"));
    const at = (call: number): string => origins[call % origins.length]!;
    for (let call = 0; call < 2 * callCount; call += 1) {
      const key = `idempotency-key: ${call % callCount}`;
      await curl("-X", "POST", "-H", key, `${at(call)}${path}/vote`);
    }
    const votes = Number(await curl(`${at(0)}${path}/votes`));
    say(`${2 * callCount} calls were made by curl`);
    const followed = (count: number): Promise<void> =>
      until(`${count} readers`, patienceMs, async () => {
        const all = await Promise.all(nodes.map((node) => node.status()));
        return all.reduce((sum, { watches }) => sum + watches, 0) === count;
      });
    const seen = await firstEvent(at(0), "");
    await followed(0);
    const next = await firstEvent(at(1), seen.id, async () => {
      // Whoever is shown old things is shown them at once, before anything happens.
      await followed(1);
      await curl(`${at(2)}${path}/votes`);
      await curl("-X", "POST", `${at(2)}${path}/vote`);
    });
    let counted = 0;
    for (const origin of origins) {
      const calls = (await scrapeMetrics(origin)).get("latticework_calls_total");
      counted += Number(calls?.metrics[0]?.value ?? 0);
    }
    const document = JSON.parse(await curl(`${at(1)}/openapi.json`)) as Record<string, unknown>;
    const { errors } = await new Validator().validate(document);
    return {
      figures: [
        exactly("votes, each sent twice with its idempotency key", votes, callCount),
        none("events that a resumed reader had already", next.data === seen.data ? 1 : 0),
        exactly("metrics that a parser of Prometheus reads", counted > 0 ? "yes" : "no", "yes"),
        none("errors that a validator finds in /openapi.json", errors?.length ?? 0),
      ],
      counts: { calls: 2 * callCount, "calls counted by /metrics": counted, seen: seen.data },
      records: [],
    };
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    plant?.remove();
  }
}

function forgetfulStreams(): Plant {
  const plant = Plant.create();
  plant.change(
    "src/gateway/event-stream.ts",
    "this.#newest = event.id === this.#seenId ? undefined : event;",
    "this.#newest = event;",
  );
  return plant;
}

export const proof: Proof = {
  control: "a reader who comes back gets what he has already",
  run,
};
