/**
 * Performs a deploy or rollback on whichever node is asked. Only the update of the history changes
 * what nodes run, so an interrupted deploy takes effect everywhere or nowhere.
 *
 *     store the bundle ─▶ this node tries it ─▶ all load it ─▶ update the history ─▶ all switch
 */
import { isFinal } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeStore } from "./code-store.ts";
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
  deploy(order: Order, file: string, source: Uint8Array, trialMs?: number): Promise<Deployed> {
    const { platform, clusterNow, requests } = this.#runtime;
    const usualMs = requests.peers.length === 0 ? defaultTrialMs.alone : defaultTrialMs.cluster;
    return this.#release(order, async (history, publish) => {
      const id = `${numberOf(history) + 1}-${platform.ids.unique()}`;
      const bundle = { id, sha256: this.#world.sha256(source), bytes: source.length, file };
      this.#onTrial.add(bundle);
      try {
        await this.#store.put(bundle, source);
        await this.#verify(bundle, trialMs ?? usualMs);
      } catch (error) {
        // If this fails, the next deploy deletes the bundle.
        await this.#store.drop(bundle).catch(() => undefined);
        throw error;
      } finally {
        this.#onTrial.delete(bundle);
      }
      return publish(withDeploy(history, order, bundle, clusterNow()));
    });
  }

  /**
   * Returns the cluster to the code of release `to`, or of the previous release.
   * @throws LatticeError as `deploy` and `withRollback` do
   */
  rollBack(order: Order, to: number | undefined): Promise<Deployed> {
    return this.#release(order, async (history, publish) => {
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
    this.#runtime.format.require(9, "deploying code");
    const stored = await this.#store.history();
    const history = newerOf(stored, this.running.history);
    const publish = async (next: History): Promise<Release> => {
      if (await this.#store.move(stored, next)) return next[0]!;
      throw refusal("another deploy came first; check latticework status, then try again");
    };
    const release = history.find(({ id }) => id === order.id) ?? (await make(history, publish));
    return { release, ...(await this.spread(release.number)) };
  }

  /**
   * Checks that every node can load the bundle. This node goes first, so code that blocks or ends a
   * process affects only one node.
   */
  async #verify(bundle: Bundle | undefined, trialMs: number): Promise<void> {
    const { self, requests, cluster, scheduler } = this.#runtime;
    const verifyOn = async (node: NodeId): Promise<void> => {
      let problem: string | null;
      try {
        problem = await ask(this.#runtime, node, "verify", bundle ?? null);
      } catch (error) {
        // A node's links do not all break in the same instant.
        await new Promise<void>((resolve) => scheduler.after(breakingMs, resolve));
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

function refusal(why: string): LatticeError {
  return new LatticeError("failed_precondition", `nothing was changed: ${why}`);
}
