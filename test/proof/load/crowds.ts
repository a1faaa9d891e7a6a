/**
 * `crowds`: one real node process, and one key that everybody calls. What the node keeps to answer
 * retries must turn no honest caller away, however many there are and whatever they are answered.
 *
 *   browsers vote and stay ─▶ are killed ─▶ as many others vote ─▶ bursts, keyed requests, large answers ─▶ count
 *
 * Control: what is kept for retries may take 64 KiB, as if it were an entity's.
 */
import { LatticeError, type HandleOf } from "latticework";
import { connect } from "latticework/client";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { ForkedGenerator } from "../../support/forked-generator.ts";
import { Plant } from "../../support/plant.ts";
import type { CrowdPlan, CrowdReport } from "./crowds/messages.ts";
import type { Functions } from "../support/polls/functions.ts";
import { exactly, type Figure, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

const functionsFile = "test/proof/support/polls/functions.ts";
/** A call's timeout must outlast its burst on a busy machine. The control's is short, because refused calls use it up. */
const timeoutMs = { smokeControl: 10_000, proof: 120_000 };
const smoke = { browsers: 300, atOnce: 1_000, keyed: 1_000, members: 20 };
const memberAnswerLength = 8_192;
/** A result may have 1 MiB, with the few bytes that say how long it is. */
const largestLength = 1024 * 1024 - 5;

type Handle = HandleOf<Functions, "poll">;

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const size = isSmoke ? smoke : targets.crowds;
  const metadata = { timeoutMs: control && isSmoke ? timeoutMs.smokeControl : timeoutMs.proof };
  const plant = control ? smallMemory() : undefined;
  const options = { root: plant?.root };
  const node = await NodeProcess.start(["--port", "0", "--functions", functionsFile], options);
  const client = await connect<Functions>({ nodes: [node.address] });
  const figures: Figure[] = [];
  /** So many calls of one key take effect once each. */
  const judge = async (
    what: string,
    key: string,
    count: number,
    calls: () => Promise<readonly PromiseSettledResult<unknown>[]>,
  ): Promise<void> => {
    const startedAt = performance.now();
    const ends = await calls();
    const votes = await client.get("poll", key).votes();
    say(`${what}: ${votes} in ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
    const refusal = ends.find((end) => end.status === "rejected");
    const seen = refusal === undefined ? votes : `${votes}, ${codeOf(refusal.reason)}`;
    figures.push(exactly(what, seen, count));
  };
  const all = (key: string, count: number, call: (handle: Handle, n: number) => unknown) => () => {
    const handle = client.get("poll", key).with(metadata);
    return Promise.allSettled(Array.from({ length: count }, (_, n) => call(handle, n)));
  };
  try {
    const { browsers, atOnce, keyed, members } = size;
    for (const [wave, who] of ["browsers that vote", "others after them"].entries()) {
      await judge(who, "browsers", (wave + 1) * browsers, async () => {
        const { address } = node;
        return [await visit({ address, clients: browsers, key: "browsers", ...metadata })];
      });
    }
    await judge(
      "calls at once",
      "burst",
      atOnce,
      all("burst", atOnce, (poll) => poll.vote()),
    );
    const slow = all("slow", atOnce, (poll) => poll.voteSlowly());
    await judge("calls at once of a handler that waits", "slow", atOnce, slow);
    const withKey = all("keyed", keyed, (poll, n) =>
      poll.with({ idempotencyKey: `request-${n}` }).vote(),
    );
    await judge("requests, each with its idempotency key", "keyed", keyed, withKey);
    await judge("the same requests again", "keyed", keyed, withKey);
    await judge("members who get 8 KiB each", "members", members, async () => {
      const visitors = await Promise.all(
        Array.from({ length: members }, () => connect<Functions>({ nodes: [node.address] })),
      );
      const ends = await Promise.allSettled(
        visitors.map((one) => one.get("poll", "members").describe(memberAnswerLength)),
      );
      await Promise.all(visitors.map((one) => one.close()));
      return ends;
    });
    const largest = all("large", 8, (poll) => poll.describe(largestLength));
    await judge("answers of 1 MiB", "large", 8, largest);
    return { figures, counts: { pid: node.pid }, records: [] };
  } finally {
    await client.close();
    await node.kill();
    plant?.remove();
  }
}

/** Clients in a process of their own, which is killed when all have voted. */
async function visit(plan: CrowdPlan): Promise<PromiseSettledResult<unknown>> {
  const crowd = await ForkedGenerator.start<never, CrowdReport>(
    "test/proof/load/crowds/load.ts",
    plan,
  );
  const { refusal } = await crowd.reported("voted");
  crowd.kill();
  return refusal === ""
    ? { status: "fulfilled", value: undefined }
    : { status: "rejected", reason: new LatticeError("overloaded", refusal) };
}

function codeOf(reason: unknown): string {
  return reason instanceof LatticeError ? reason.code : String(reason);
}

function smallMemory(): Plant {
  const plant = Plant.create();
  plant.change(
    "src/node/node-parts.ts",
    "retryBytesMax: platform.heapBytesMax * sharesWithinKeys.retries",
    "retryBytesMax: sharesWithinKeys.retries * 4 * 65_536",
  );
  return plant;
}

export const proof: Proof = {
  control: "what is kept for retries may take 64 KiB, as if it were an entity's",
  run,
};
