/**
 * Performs a deploy or rollback on whichever node is asked. Only the update of the history changes
 * what nodes run, so an interrupted deploy takes effect everywhere or nowhere.
 *
 *     store ─▶ this node tries it ─▶ all load it ─▶ try it on a sample ─▶ check all keys, and build the indexes ─▶ update the history ─▶ all switch
 */
import { isFinal } from "../../membership/member.ts";
import type { CheckProgress, Impact } from "../../model/deploy-impact.ts";
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Credentials } from "../../runtime/clients/access.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeStore } from "./code-store.ts";
import { checkWhile, type Beside } from "./impact/deploy-check.ts";
import { definitionsIn, deployPlans, rollbackPlans, type Definitions } from "./impact/plan.ts";
import { Survey, warningsIn } from "./impact/survey.ts";
import { prepareAll, type Plan, type Unprepared } from "./preparation.ts";
import {
  bringsOlderAuth,
  newerOf,
  numberOf,
  refusal,
  replaced,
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

/** The outcome of a deploy or rollback. */
export interface Deployed {
  readonly release: Release;
  /** The nodes that run the release. */
  readonly nodes: readonly NodeId[];
  /** The members that do not run the release yet, each with the reason. */
  readonly behind: readonly { readonly node: NodeId; readonly problem: string }[];
  /** The warnings about the stored data. Absent if there are none. */
  readonly impact?: readonly Impact[];
  /** The nodes that build indexes only now, while searches wait. Absent if there are none. */
  readonly unprepared?: readonly Unprepared[];
  /** Is present if an earlier `auth` is in force again, which may accept logins that were revoked since. */
  readonly hasOlderAuth?: true;
}

type Warnings = Pick<Deployed, "impact" | "unprepared" | "hasOlderAuth">;

export interface DeployOptions {
  /** How long this node tries the code before the others load it. */
  readonly trialMs?: number | undefined;
  /** Whether to deploy whatever the check of the keys finds. */
  readonly force?: boolean;
  /** The credentials with which the new `auth` must allow a deploy. Without them, it is not tried. */
  readonly caller?: Credentials | undefined;
}

/** A deploy or rollback that this node performs. */
interface Work {
  /** The cluster time at which it began. */
  readonly at: number;
  /** How much of its indexes the nodes have built, once they have begun. */
  share?: number;
  /** How many keys have been checked, while some are left. */
  checkedCount?: number | undefined;
}

export class Deploys {
  readonly running: RunningCode;
  readonly #runtime: Runtime;
  readonly #store: CodeStore;
  readonly #world: CodeWorld;
  /** The bundles that this node is trying, which are not releases yet. */
  readonly #onTrial = new Set<Bundle>();
  /** The orders under way, by id. A repeated request, as after a proxy's timeout, joins the first. */
  readonly #underWay = new Map<string, { readonly work: Work; readonly end: Promise<Deployed> }>();
  /** What a repeated request must hear of an order that has just ended, by its id. */
  readonly #ended = new Map<string, Warnings | Error>();

  constructor(runtime: Runtime, store: CodeStore, world: CodeWorld, running: RunningCode) {
    this.#runtime = runtime;
    this.#store = store;
    this.#world = world;
    this.running = running;
  }

  /** The orders that this node performs or prepares for. */
  get underWay(): {
    readonly id: string;
    readonly share?: number;
    readonly checkedCount?: number;
  }[] {
    const own = [...this.#underWay].map(([id, { work }]) => ({
      id,
      ...(work.share !== undefined && { share: work.share }),
      ...(work.checkedCount !== undefined && { checkedCount: work.checkedCount }),
    }));
    const { preparing } = this.running;
    if (preparing === undefined || this.#underWay.has(preparing.id)) return own;
    return [...own, { id: preparing.id, share: preparing.share }];
  }

  /**
   * Deploys a bundle to the cluster.
   * @throws LatticeError `failed_precondition` if the deploy is refused, with the `impact` as its data
   *   if that is the reason; others if the cluster is unhealthy
   */
  deploy(
    order: Order,
    file: string,
    source: Uint8Array,
    options: DeployOptions = {},
  ): Promise<Deployed> {
    return this.#once(order, (work) => this.#deploy(order, work, { file, source, ...options }));
  }

  async #deploy(
    order: Order,
    work: Work,
    { file, source, ...options }: { file: string; source: Uint8Array } & DeployOptions,
  ): Promise<Deployed> {
    const { platform, clusterNow } = this.#runtime;
    let impact: readonly Impact[] = [];
    let unprepared: readonly Unprepared[] = [];
    const deployed = await this.#release(order, async (history, publish) => {
      const id = `${numberOf(history) + 1}-${platform.ids.unique()}`;
      const uploaded = this.#bundleOf(id, file, source);
      let bundle: Bundle;
      this.#onTrial.add(uploaded);
      try {
        await this.#store.put(uploaded, source);
        const tried = await this.#try(uploaded, source, options);
        const { survey } = tried;
        bundle = tried.bundle;
        // No key works under code that no node can load, so other code makes nothing worse.
        const isForced = options.force === true || this.running.phase === "broken";
        const build = (beside: Beside): Promise<readonly Unprepared[]> =>
          this.#prepare(order, work, history, { bundle, isUrgent: false, ...beside });
        unprepared = await checkWhile(survey, build, { isForced, work });
        impact = warningsIn(survey.impact);
      } catch (error) {
        // If this fails, the next deploy deletes the bundle.
        await this.#store.drop(uploaded).catch(() => undefined);
        throw error;
      } finally {
        this.#onTrial.delete(uploaded);
      }
      return publish(withDeploy(history, order, bundle, clusterNow()));
    });
    return withWarnings(deployed, impact, unprepared);
  }

  /**
   * Loads a bundle as a deploy does, but stores nothing. Iterating the result tries it on all keys.
   * @throws LatticeError as `deploy` does
   */
  async check(
    file: string,
    source: Uint8Array,
    options: DeployOptions = {},
  ): Promise<AsyncIterable<CheckProgress>> {
    const { platform } = this.#runtime;
    const bundle = this.#bundleOf(`0-${platform.ids.unique()}`, file, source);
    const { survey } = await this.#try(bundle, source, options);
    return (async function* () {
      for (const steps of [survey.sample(), survey.rest(0)])
        for await (const _ of steps) yield { keyCount: survey.keyCount };
      yield { keyCount: survey.keyCount, impact: survey.impact };
    })();
  }

  /**
   * Returns the cluster to the code of release `to`, or of the previous release.
   * @throws LatticeError as `deploy` and `withRollback` do
   */
  rollBack(order: Order, to: number | undefined, caller?: Credentials): Promise<Deployed> {
    return this.#once(order, (work) => this.#rollBack(order, work, to, caller));
  }

  async #rollBack(
    order: Order,
    work: Work,
    to: number | undefined,
    caller?: Credentials,
  ): Promise<Deployed> {
    const before = this.#definitions();
    let unprepared: readonly Unprepared[] = [];
    const deployed = await this.#release(order, async (history, publish) => {
      const [tried] = this.#onTrial;
      if (tried !== undefined && to === undefined) {
        throw refusal(
          `the deploy of ${tried.file} is still in its trial, so a rollback would undo the release before it; ` +
            "wait until the deploy ends, or name the release to go back to",
        );
      }
      const next = (): History => withRollback(history, order, to, this.#runtime.clusterNow());
      const { bundle } = next()[0]!;
      // The code has had its trial, and a rollback is urgent.
      await this.#verify(bundle, { trialMs: 0, caller });
      unprepared = await this.#prepare(order, work, history, { bundle, isUrgent: true });
      return publish(next());
    });
    // Hidden data stays stored, so it can be counted after the switch.
    const plans = rollbackPlans(before, this.#definitions(), deployed.release.bundle?.id ?? "");
    const survey = new Survey(this.#runtime, plans);
    await Array.fromAsync(survey.sample());
    return withWarnings(deployed, warningsIn(survey.impact), unprepared);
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

  #once({ id }: Order, perform: (work: Work) => Promise<Deployed>): Promise<Deployed> {
    const known = this.#underWay.get(id);
    if (known !== undefined) return known.end;
    const ended = this.#ended.get(id);
    if (ended instanceof Error) return Promise.reject(ended);
    const remember = (outcome: Warnings | Error): void => {
      this.#ended.set(id, outcome);
      this.#runtime.scheduler.after(endedKeptMs, () => this.#ended.delete(id));
    };
    const work = { at: this.#runtime.clusterNow() };
    const end = perform(work)
      .then(
        (deployed) => {
          const { release: _, nodes: __, behind: ___, ...warnings } = deployed;
          if (ended === undefined) remember(warnings);
          return { ...ended, ...deployed };
        },
        (error: unknown) => {
          // Begun anew, it would count as the later order, and replace the one that has replaced it.
          if (error instanceof Error && error.message.endsWith(replaced)) remember(error);
          throw error;
        },
      )
      .finally(() => this.#underWay.delete(id));
    this.#underWay.set(id, { work, end });
    return end;
  }

  #prepare(
    { id }: Order,
    work: Work,
    history: History,
    { check, ...code }: Pick<Plan, "bundle" | "isUrgent"> & Partial<Beside>,
  ): Promise<readonly Unprepared[]> {
    const advanced = (share: number): void => {
      work.share = share;
      check?.();
      if (newerOf(history, this.running.history) !== history) throw cameFirst();
    };
    return prepareAll(this.#runtime, { id, at: work.at, isHeld: () => false, ...code, advanced });
  }

  /**
   * Creates a release and has all nodes switch to it. A repeated request reuses the release that it
   * created before.
   */
  async #release(
    order: Order,
    make: (history: History, publish: (next: History) => Promise<Release>) => Promise<Release>,
  ): Promise<Deployed> {
    // A load balancer may bring a repeated request to another node than the first.
    const isElsewhere = (): boolean => this.running.preparing?.id === order.id;
    const wasElsewhere = isElsewhere();
    while (isElsewhere()) await pause(this.#runtime.scheduler, lookMs);
    const stored = await this.#store.history();
    const history = newerOf(stored, this.running.history);
    const publish = async (next: History): Promise<Release> => {
      if (await this.#store.move(stored, next)) return next[0]!;
      throw cameFirst();
    };
    const made = history.find(({ id }) => id === order.id);
    // Its code may have ended that node, and must not end this one too.
    if (made === undefined && wasElsewhere)
      throw refusal("the same order has just failed or been replaced; check latticework status");
    const release = made ?? (await make(history, publish));
    const before = history.find(({ number }) => number === release.number - 1);
    const older = bringsOlderAuth(before, release) && ({ hasOlderAuth: true } as const);
    return { release, ...older, ...(await this.spread(release.number)) };
  }

  #bundleOf(id: string, file: string, source: Uint8Array): Bundle {
    return { id, sha256: this.#world.sha256(source), bytes: source.length, file };
  }

  /** The functions that this node serves. */
  #definitions(): Definitions {
    return this.running.phase === "running" ? definitionsIn(this.#runtime.registry) : new Map();
  }

  /** Has all nodes load a new bundle. Returns it as `#verify` does, and the survey of its impact on their keys. */
  async #try(
    uploaded: Bundle,
    source: Uint8Array,
    { trialMs, caller }: DeployOptions,
  ): Promise<{ readonly bundle: Bundle; readonly survey: Survey }> {
    const { requests } = this.#runtime;
    const usualMs = requests.peers.length === 0 ? defaultTrialMs.alone : defaultTrialMs.cluster;
    const bundle = (await this.#verify(uploaded, { trialMs: trialMs ?? usualMs, caller }, source))!;
    const next = this.running.definitionsOf(bundle.id);
    if (next === undefined) throw refusal("too many deploys and checks are under way; try again");
    const plans = deployPlans(this.#definitions(), next, bundle.id);
    return { bundle, survey: new Survey(this.#runtime, plans, bundle) };
  }

  /**
   * Checks that every node can load the bundle. This node goes first, so code that blocks or ends a
   * process affects only one node.
   * @returns the bundle, with what loading it has shown
   */
  async #verify(
    given: Bundle | undefined,
    { trialMs, caller }: Pick<DeployOptions, "caller"> & { readonly trialMs: number },
    source?: Uint8Array,
  ): Promise<Bundle | undefined> {
    const { self, requests, cluster, scheduler, access } = this.#runtime;
    let bundle = given;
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
    const auth = bundle && this.running.authOf(bundle.id);
    if (auth !== undefined) bundle = { ...bundle!, hasAuth: true };
    const lockout = caller && (await access.lockoutOf(caller, auth));
    if (lockout) throw lockedOut(lockout);
    const problem = bundle && (await problemInTrial(this.#runtime, this.#world, bundle, trialMs));
    if (problem !== undefined) throw refusal(`on ${self}, the code ${problem}`);
    await Promise.all(requests.peers.map(verifyOn));
    return bundle;
  }
}

const breakingMs = 1_000;
const lookMs = 250;
const endedKeptMs = 60_000;
const notAccepting = "does not accept deploys: restart it with --accept-deploys";

function withWarnings(
  deployed: Deployed,
  impact: readonly Impact[],
  unprepared: readonly Unprepared[],
): Deployed {
  return {
    ...deployed,
    ...(impact.length > 0 && { impact }),
    ...(unprepared.length > 0 && { unprepared }),
  };
}

function lockedOut(why: string): LatticeError {
  return refusal(
    `the auth that would be in force might lock you out: ${why}. It should let you deploy even while ` +
      "every read of the cluster fails, so check operators' tokens first. To go on anyway, add --force",
  );
}

function cameFirst(): LatticeError {
  return refusal("another deploy came first; check latticework status, then try again");
}
