/**
 * `tpcc`: the mix of the bench runs on three durable nodes, which are killed and paused. Each remote
 * payment is read back at once, and one customer keeps paying at two other warehouses at the same time.
 */
import { LatticeError } from "latticework";
import { connect } from "latticework/client";
import { keyOf, type functions } from "../../../bench/cluster/tpcc/functions.ts";
import { loadCompany } from "../../../bench/cluster/tpcc/on-latticework.ts";
import { scaleOf, upTo } from "../../../bench/cluster/tpcc/rows.ts";
import { Terminals, type Payment, type Receipt } from "../../../bench/cluster/tpcc/terminals.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { Plant } from "../../support/plant.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import { none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { DurableCluster } from "../support/durable-cluster.ts";

const scale = scaleOf(true);
const terminalCount = 12;
const outageCodes = ["unavailable", "deadline_exceeded", "overloaded"];
const functionsFile = "bench/cluster/tpcc/functions.ts";

export const proof: Proof = {
  control: "a key drops its intent when it should apply it",
  async run(options) {
    const plant = options.control ? Plant.create() : undefined;
    try {
      plant?.change(
        "src/commitment/shares.ts",
        "const { attempt, decider, places, noteIds } = share;",
        "const { attempt, decider, places, noteIds } = share; for (const one of places) one.commits = [];",
      );
      await using cluster = await DurableCluster.start({
        functionsFile,
        root: plant?.root,
        ...(options.smoke && smokeCluster),
      });
      return await run(cluster, options);
    } finally {
      plant?.remove();
    }
  },
};

async function run(cluster: DurableCluster, { smoke, say }: ProofOptions): Promise<Verdict> {
  await using client = await connect<typeof functions>({ nodes: cluster.addresses });
  const company = await loadCompany(client, scale);
  const terminals = new Terminals({ ...company, payment: payAndRead }, scale);
  const counts = {
    kills: 0,
    "answered in the mix": 0,
    "remote payments read": 0,
    pairs: 0,
    "failed in an outage": 0,
  };
  const wrong = { missing: 0, sameBalance: 0, errors: 0 };
  let readFrom: "primary" | "linearizable" = "primary";
  let isRunning = true;

  async function payAndRead(input: Payment): Promise<Receipt> {
    const receipt = await company.payment(input);
    if (input.cw === input.w) return receipt;
    const payer = client.get("customer", keyOf(input.cw, input.cd, receipt.customer.c));
    await payer
      .with({ readFrom })
      .hasPaid(input.at)
      .then((hasPaid) => {
        counts["remote payments read"] += 1;
        if (!hasPaid) wrong.missing += 1;
      }, noteFailure);
    return receipt;
  }

  async function payTwice(): Promise<void> {
    // A delivery between the two adds far more than a cent, so it cannot make them equal.
    const payAt = (w: number) =>
      terminals.pay({ w, d: 1, cw: 1, cd: 1, who: 1, amount: 1 }).catch(noteFailure);
    const [first, second] = await Promise.all([payAt(2), payAt(3)]);
    if (first === undefined || second === undefined) return;
    counts.pairs += 1;
    if (first.customer.balance === second.customer.balance) wrong.sameBalance += 1;
  }

  function noteFailure(error: unknown): undefined {
    const isOutage = error instanceof LatticeError && outageCodes.includes(error.code);
    if (isOutage) counts["failed in an outage"] += 1;
    else if (wrong.errors++ === 0) say(String(error));
  }

  async function repeat(work: () => Promise<unknown>): Promise<void> {
    while (isRunning) await work().catch(noteFailure);
  }

  async function progress(): Promise<void> {
    const wanted = counts.pairs + (smoke ? 5 : 30);
    await until("more pairs of payments are answered", patienceMs, () => counts.pairs >= wanted);
  }

  const callMix = () => terminals.call().then(() => (counts["answered in the mix"] += 1));
  const load = Promise.all([repeat(payTwice), ...upTo(terminalCount).map(() => repeat(callMix))]);
  try {
    await progress();
    for (; counts.kills < (smoke ? 1 : 3); counts.kills++) {
      say(`killing node ${counts.kills}`);
      await cluster.nodes[counts.kills]!.kill();
      await progress();
      await cluster.revive(counts.kills);
      say("it leads its share again");
      await progress();
    }
    say("pausing a node until the others have taken over");
    // A default read promises nothing at a primary that has been replaced without knowing it.
    readFrom = "linearizable";
    const reply = await client.get("warehouse", keyOf(1)).with({ reply: "full" }).ytd();
    const primary = cluster.nodes.find(({ id }) => id === reply.node)!;
    primary.signal("SIGSTOP");
    await progress().finally(() => primary.signal("SIGCONT"));
    await progress();
  } finally {
    isRunning = false;
    await load;
  }
  await cluster.atRest();
  const violations = Object.entries(await terminals.violations());
  return {
    counts,
    figures: [
      ...violations.map(([condition, count]) => none(`violations of "${condition}"`, count)),
      none("answered remote payments missing from the next read", wrong.missing),
      none("pairs that printed the same balance", wrong.sameBalance),
      none("other errors", wrong.errors),
    ],
    records: [],
  };
}
