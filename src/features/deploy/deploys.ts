/**
 * Performs a deploy or rollback on whichever node is asked. Only the update of the history changes
 * what nodes run, so an interrupted deploy takes effect everywhere or nowhere.
 *
 *     store ─▶ this node tries it ─▶ all load it ─▶ try it on keys ─▶ update the history ─▶ all switch
 */
import { isFinal } from "../../membership/member.ts";
import type { CheckProgress, Impact } from "../../model/deploy-impact.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeStore } from "./code-store.ts";
import { definitionsIn, deployPlans, rollbackPlans, type Definitions } from "./impact/plan.ts";
import { efforts, survey, warningsOf, type Effort } from "./impact/survey.ts";
import {
  newerOf,
  numberOf,
  withDeploy,
  withRollback,
  type Bundle,
  type History,
  type Order,
  type Release,
} from "./releases.ts";
import { ask } from "./requests.ts";
import type { CodeWorld, RunningCode } from "./running-code.ts";
import { defaultTrialMs, problemInTrial } from "./trial.ts";

export interface Deployed {
  readonly release: Release;
  /** The nodes that run the release. */
  readonly nodes: readonly NodeId[];
  /** The members that do not run the release yet, each with the reason. */
  readonly behind: readonly { readonly node: NodeId; readonly problem: string }[];
  /** Warnings about the stored data. Absent if there are none. */
  readonly impact?: readonly Impact[];
}

export class Deploys {
  readonly running: RunningCode;
  readonly #runtime: Runtime;
  readonly #store: CodeStore;
  readonly #world: CodeWorld;
  /** The bundles that this node is trying, which are not releases yet. */
  readonly #onTrial = new Set<Bundle>();

  constructor(runtime: Runtime, store: CodeStore, world: CodeWorld, running: RunningCode) {
    this.#runtime = runtime;
    this.#store = store;
    this.#world = world;
    this.running = running;
  }

  /**
   * Deploys a bundle to the cluster.
   * @param trialMs how long this node tries the code before the others load it
   * @throws LatticeError `failed_precondition` if the deploy is refused; others if the cluster is
   *   unhealthy
   */
  async deploy(
    order: Order,
    file: string,
    source: Uint8Array,
    trialMs?: number,
  ): Promise<Deployed> {
    const { platform, clusterNow } = this.#runtime;
    let impact: readonly Impact[] = [];
    const deployed = await this.#release(order, async (history, publish) => {
      const id = `${numberOf(history) + 1}-${platform.ids.unique()}`;
      const bundle = this.#bundleOf(id, file, source);
      this.#onTrial.add(bundle);
      try {
        await this.#store.put(bundle, source);
        impact = await warningsOf(await this.#try(bundle, source, trialMs, efforts.deploy));
        if (trialMs !== 0) refuseDanger(impact);
      } catch (error) {
        // If this fails, the next deploy deletes the bundle.
        await this.#store.drop(bundle).catch(() => undefined);
        throw error;
      } finally {
        this.#onTrial.delete(bundle);
      }
      return publish(withDeploy(history, order, bundle, clusterNow()));
    });
    return withImpact(deployed, impact);
  }

  /**
   * Loads a bundle as a deploy does, but stores nothing. Iterating the result tries it on all keys.
   * @throws LatticeError as `deploy` does
   */
  async check(
    file: string,
    source: Uint8Array,
    trialMs?: number,
  ): Promise<AsyncIterable<CheckProgress>> {
    const { platform } = this.#runtime;
    const bundle = this.#bundleOf(`0-${platform.ids.unique()}`, file, source);
    return this.#try(bundle, source, trialMs, efforts.check);
  }

  /**
   * Returns the cluster to the code of release `to`, or of the previous release.
   * @throws LatticeError as `deploy` and `withRollback` do
   */
  async rollBack(order: Order, to: number | undefined): Promise<Deployed> {
    const before = this.#definitions();
    const deployed = await this.#release(order, async (history, publish) => {
      const [tried] = this.#onTrial;
      if (tried !== undefined && to === undefined) {
        throw refusal(
          `the deploy of ${tried.file} is still in its trial, so a rollback would undo the release before it; ` +
            "wait until the deploy ends, or name the release to go back to",
        );
      }
      const next = withRollback(history, order, to, this.#runtime.clusterNow());
      // The code has had its trial, and a rollback is urgent.
      await this.#verify(next[0]!.bundle, 0);
      return publish(next);
    });
    // Hidden data stays stored, so it can be counted after the switch.
    const plans = rollbackPlans(before, this.#definitions());
    const steps = survey(this.#runtime, plans, deployed.nodes, efforts.rollback);
    return withImpact(deployed, await warningsOf(steps));
  }

  /**
   * Asks all nodes to catch up, and reports which of them then run release `number` or a later one.
   */
  async spread(number: number): Promise<Omit<Deployed, "release">> {
    const { members } = this.#runtime.cluster;
    const ids = [...members.values()].filter(({ status }) => !isFinal(status)).map(({ id }) => id);
    const all = await Promise.all(
      ids.sort().map(async (node) => {
        const answer = await ask(this.#runtime, node, "look", null).catch(() => undefined);
        if (answer === null) return { node, problem: notAccepting };
        if (answer === undefined) return { node, problem: "does not answer" };
        const problem = answer.problem || "cannot read the release yet";
        return { node, problem: answer.release >= number ? "" : problem };
      }),
    );
    return {
      nodes: all.filter(({ problem }) => problem === "").map(({ node }) => node),
      behind: all.filter(({ problem }) => problem !== ""),
    };
  }

  /**
   * Creates a release and has all nodes switch to it. A repeated request reuses the release that it
   * created before.
   */
  async #release(
    order: Order,
    make: (history: History, publish: (next: History) => Promise<Release>) => Promise<Release>,
  ): Promise<Deployed> {
    const stored = await this.#store.history();
    const history = newerOf(stored, this.running.history);
    const publish = async (next: History): Promise<Release> => {
      if (await this.#store.move(stored, next)) return next[0]!;
      throw refusal("another deploy came first; check latticework status, then try again");
    };
    const release = history.find(({ id }) => id === order.id) ?? (await make(history, publish));
    return { release, ...(await this.spread(release.number)) };
  }

  #bundleOf(id: string, file: string, source: Uint8Array): Bundle {
    return { id, sha256: this.#world.sha256(source), bytes: source.length, file };
  }

  /** The functions that this node serves. */
  #definitions(): Definitions {
    return this.running.phase === "running" ? definitionsIn(this.#runtime.registry) : new Map();
  }

  /** Has all nodes load a new bundle, and returns the survey of its impact on their keys. */
  async #try(
    bundle: Bundle,
    source: Uint8Array,
    trialMs: number | undefined,
    effort: Effort,
  ): Promise<AsyncIterable<CheckProgress>> {
    const { self, requests, cluster } = this.#runtime;
    const usualMs = requests.peers.length === 0 ? defaultTrialMs.alone : defaultTrialMs.cluster;
    await this.#verify(bundle, trialMs ?? usualMs, source);
    const next = this.running.definitionsOf(bundle.id);
    if (next === undefined) throw refusal("too many deploys and checks are under way; try again");
    const plans = deployPlans(this.#definitions(), next, bundle.id);
    const peers = requests.peers.filter((node) => cluster.members.get(node)?.status !== "dead");
    return survey(this.#runtime, plans, [self, ...peers], effort);
  }

  /**
   * Checks that every node can load the bundle. This node goes first, so code that blocks or ends a
   * process affects only one node.
   */
  async #verify(bundle: Bundle | undefined, trialMs: number, source?: Uint8Array): Promise<void> {
    const { self, requests, cluster, scheduler } = this.#runtime;
    const verifyOn = async (node: NodeId): Promise<void> => {
      let problem: string | null;
      try {
        problem = await (node === self
          ? this.running.verify(bundle, source)
          : ask(this.#runtime, node, "verify", bundle ?? null));
      } catch (error) {
        // A node's links do not all break in the same instant.
        await pause(scheduler, breakingMs);
        const isAway =
          !requests.peers.includes(node) || cluster.members.get(node)?.status !== "alive";
        // An absent node fetches the code when it returns.
        if (node !== self && isAway) return;
        throw error;
      }
      if (problem === null) throw refusal(`${node} ${notAccepting}`);
      if (problem !== "") throw refusal(`on ${node}, the code ${problem}`);
    };
    await verifyOn(self);
    const problem = bundle && (await problemInTrial(this.#runtime, this.#world, bundle, trialMs));
    if (problem !== undefined) throw refusal(`on ${self}, the code ${problem}`);
    await Promise.all(requests.peers.map(verifyOn));
  }
}

const breakingMs = 1_000;
const notAccepting = "does not accept deploys: restart it with --accept-deploys";

/** Refuses code that would block or end one node after the other. */
function refuseDanger(impact: readonly Impact[]): void {
  for (const { function: name, danger } of impact) {
    const way = "look into it with deploy --check, or deploy anyway with --trial 0s";
    if (danger !== undefined) throw refusal(`${name}: ${danger}; ${way}`);
  }
}

function withImpact(deployed: Deployed, impact: readonly Impact[]): Deployed {
  return impact.length === 0 ? deployed : { ...deployed, impact };
}

function refusal(why: string): LatticeError {
  return new LatticeError("failed_precondition", `nothing was changed: ${why}`);
}
