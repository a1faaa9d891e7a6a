/**
 * One simulated run: a cluster is started, called and exposed to faults; then all faults stop, and
 * everything must settle and be correct. Depends only on its seed.
 *
 *   bootstrap ─▶ safety phase (calls, faults, looks) ─▶ liveness phase (heal, rest, call all) ─▶ judge
 *
 * A cluster with a bucket is then replaced by another (`bucket/bucket-run.ts`), and some
 * clusters lose all owners of a partition (`faults/loss-run.ts`).
 */
import type { Functions } from "../../src/definition/function-definition.ts";
import { chainLimits } from "../../src/features/bucket/saving/next-instant.ts";
import { rewriteLimits } from "../../src/features/bucket/sweeping/retention.ts";
import { twinLimits } from "../../src/features/search/ahead/twin.ts";
import { entityName, type EntityName } from "../../src/model/ids.ts";
import { recentLimits } from "../../src/replication/copy/recent-commits.ts";
import { changeLimits } from "../../src/replication/keys/changed-image.ts";
import type { Entity } from "../../src/state/entity.ts";
import { treeLimits } from "../../src/state/tables/page.ts";
import { logSizes } from "../../src/storage/disk-log.ts";
import { jitteryLink } from "../../src/testing/simulated-network.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { timersWaiting, whyBusy, viewsDiffer } from "../../src/testing/why-busy.ts";
import { BucketRun } from "./bucket/bucket-run.ts";
import { series } from "./bucket/series.ts";
import { askAcross } from "./workload/crossing-asks.ts";
import { Faults } from "./faults/faults.ts";
import { recordingLogger, type LoggedRecords } from "./judges/logged-records.ts";
import { LossRun } from "./faults/loss-run.ts";
import { LostBatches } from "./faults/lost-batches.ts";
import { Backups } from "./workload/backups.ts";
import { bankFunctions } from "./workload/bank-functions.ts";
import { judgeBackup } from "./judges/backup-judge.ts";
import { committedEntity } from "./judges/committed-entity.ts";
import { DeployCalls } from "./workload/deploy-calls.ts";
import { shopFunctions } from "./workload/deploy-functions.ts";
import { Editors, editedFunctions } from "./workload/editors.ts";
import { ParcelCalls, parcelFunctions } from "./workload/parcel-calls.ts";
import { FlowCalls } from "./workload/flow-calls.ts";
import { flowFunctions } from "./workload/flow-functions.ts";
import { judgeFlow } from "./judges/flow-judge.ts";
import { MotionCalls } from "./workload/motion-calls.ts";
import { motionFunctions } from "./workload/motion-functions.ts";
import { judgeMotion } from "./judges/motion-judge.ts";
import { SearchCalls } from "./workload/search-calls.ts";
import { stockFunctions } from "./workload/stock-functions.ts";
import { StockReleases } from "./workload/stock-releases.ts";
import { probedFunctions, ServiceWatch } from "./judges/service-watch.ts";
import { judgeSlowness } from "./judges/slowness-judge.ts";
import { SessionCalls } from "./workload/session-calls.ts";
import type { History } from "./history.ts";
import { Violations, type Violation } from "./judges/invariants.ts";
import { judge } from "./judges/judge.ts";
import { LeaseCalls } from "./workload/lease-calls.ts";
import { Observer } from "./judges/observer.ts";
import { RelayCalls } from "./workload/relay-calls.ts";
import { RenewalCalls } from "./workload/renewal-calls.ts";
import { reportOf, virtualMsMin, type RunReport } from "./run-report.ts";
import { scenarioOf, type FaultKind, type Scenario } from "./scenario.ts";
import { simulatedFunctions, type Look } from "./workload/simulated-functions.ts";
import { StormWatch } from "./judges/storm-watch.ts";
import { TableCalls, tableFunctions } from "./workload/table-calls.ts";
import { TaskCalls } from "./workload/task-calls.ts";
import { TransactionCalls } from "./workload/transaction-calls.ts";
import { TransferCalls } from "./workload/transfer-calls.ts";
import { transferFunctions } from "./workload/transfer-functions.ts";
import { judgeTransfers } from "./judges/transfer-judge.ts";
import { UniqueCalls } from "./workload/unique-calls.ts";
import { authByName, connectUsers, WatchedCalls } from "./workload/watched-calls.ts";
import { watchedFunctions } from "./workload/watched-functions.ts";
import { judgeTasks } from "./judges/task-judge.ts";
import { Transcript } from "./transcript.ts";
import { Workload, type EntityId, type SimulatedClient } from "./workload/workload.ts";

export interface SimulationOptions {
  /** Keep what happened as lines. @default false */
  readonly isReadable?: boolean;
}

export interface SimulationResult {
  readonly report: RunReport;
  readonly violations: readonly Violation[];
  /** A failure other than a named invariant: an exception. */
  readonly problem: string | undefined;
  /** Faults, in order. */
  readonly events: readonly string[];
  /** Everything, message by message; the end of it if there is too much. */
  readonly transcript: readonly string[];
}

/** Longer than it takes to give back what was given away while the tables differed. */
const bootstrapLimitMs = 45_000;
const viewsLimitMs = 60_000;
const restLimitMs = 150_000;
const successLimitMs = 30_000;
const restPollMs = 50;
const echoMs = 500; // for watchers and tables to follow
const usualSegmentBytes = logSizes.segmentBytes;

/** Runs a seed. Failures inside the run are part of the result, never thrown. */
export async function simulate(
  seed: number,
  options: SimulationOptions = {},
): Promise<SimulationResult> {
  const scenario = scenarioOf(seed);
  // In this whole process, a few dozen rows make a deep tree and are replicated like a large table.
  Object.assign(treeLimits, { pageBytes: 128, children: 3 });
  Object.assign(recentLimits, { tableBytesMin: 1, shareMax: Infinity, bytesMax: 4096 });
  // Even a tiny cold key keeps a few commits on its old image.
  Object.assign(changeLimits, { shareMax: Infinity, countFactor: 1 / 4 });
  Object.assign(logSizes, { segmentBytes: scenario.segmentBytes ?? usualSegmentBytes });
  // A bucket gets checkpoints and new bases within a few instants.
  Object.assign(chainLimits, { checkpointEvery: 4, checkpointsMax: 6, changeBytesMin: 2_000 });
  Object.assign(rewriteLimits, { ageMsMin: 0 });
  // A release that changes the values of a few keys of a node needs an index of its own.
  Object.assign(twinLimits, { differingMax: 3 });
  const run = await Simulation.create(scenario, options.isReadable ?? false);
  return run.perform();
}

interface Setting {
  readonly scenario: Scenario;
  readonly cluster: SimulatedCluster;
  readonly functions: Functions;
  readonly records: LoggedRecords;
  readonly lost: LostBatches;
  readonly tasks: TaskCalls;
  readonly unique: UniqueCalls;
  readonly renewals: RenewalCalls;
  readonly releases: StockReleases;
}

class Simulation {
  readonly #scenario: Scenario;
  readonly #cluster: SimulatedCluster;
  readonly #functions: Functions;
  readonly #violations = new Violations();
  readonly #transcript: Transcript;
  readonly #records: LoggedRecords;
  readonly #lost: LostBatches;
  readonly #tasks: TaskCalls;
  readonly #unique: UniqueCalls;
  readonly #renewals: RenewalCalls;
  readonly #releases: StockReleases;
  #searches: SearchCalls | undefined;
  #relays: RelayCalls | undefined;
  #leases: LeaseCalls | undefined;
  #motion: MotionCalls | undefined;
  #editors: Editors | undefined;
  #watched: WatchedCalls | undefined;
  readonly #deploys: DeployCalls | undefined;
  readonly #flow: FlowCalls;
  readonly #parcels: ParcelCalls;
  readonly #backups: Backups;
  readonly #transactions: TransactionCalls;
  readonly #transfers: TransferCalls;
  readonly #tables: TableCalls;
  readonly #bucket: BucketRun | undefined;

  private constructor(setting: Setting, isReadable: boolean) {
    const { scenario, cluster, records, lost, tasks } = setting;
    this.#scenario = scenario;
    this.#cluster = cluster;
    this.#functions = setting.functions;
    this.#records = records;
    this.#lost = lost;
    this.#flow = new FlowCalls(cluster, scenario);
    this.#parcels = new ParcelCalls(cluster, scenario);
    this.#transfers = new TransferCalls(cluster, scenario);
    this.#backups = new Backups(cluster, scenario, [this.#flow, this.#transfers]);
    this.#tasks = tasks;
    this.#unique = setting.unique;
    this.#renewals = setting.renewals;
    this.#releases = setting.releases;
    this.#transactions = new TransactionCalls(cluster, scenario, this.#violations);
    this.#tables = new TableCalls(cluster, scenario, this.#violations);
    if (scenario.deployCount > 0)
      this.#deploys = new DeployCalls({ ...setting, violations: this.#violations });
    this.#transcript = new Transcript(() => cluster.time.now, isReadable);
    const note = (text: string): void => this.#transcript.note(text);
    this.#bucket =
      scenario.bucket &&
      new BucketRun({ ...setting, violations: this.#violations, note }, scenario.bucket);
    const storms = new StormWatch(() => cluster.time.now, this.#violations);
    cluster.network.listen((from, to, frame, connection) => {
      storms.frame();
      this.#transcript.frame(from, to, frame, connection);
    });
  }

  static async create(scenario: Scenario, isReadable: boolean): Promise<Simulation> {
    const { seed, replicas, partitionCount, latencyMs } = scenario;
    const lost = new LostBatches(seed, scenario.lostShare);
    const records: LoggedRecords = { defects: [], verdicts: [] };
    const tasks = new TaskCalls(scenario);
    const unique = new UniqueCalls(scenario);
    const renewals = new RenewalCalls(scenario);
    const functions = {
      ...simulatedFunctions(),
      ...(scenario.motionCallCount > 0 && motionFunctions),
      ...(scenario.editCount > 0 && editedFunctions),
      ...(scenario.backupCount + scenario.transactionBurstCount > 0 && bankFunctions),
      ...(scenario.transferBurstCount > 0 && transferFunctions(1)),
      ...(scenario.flowBurstCount > 0 && flowFunctions),
      ...(scenario.parcelCount > 0 && parcelFunctions),
      ...(scenario.tableBurstCount > 0 && tableFunctions),
      ...(scenario.watchedCallCount > 0 && watchedFunctions(1, scenario.watchedDeadlineMs)),
      ...(scenario.deployCount > 0 && shopFunctions(1)),
      ...(scenario.searchCount > 0 && stockFunctions("plain")),
      ...((scenario.bucket ?? scenario.loss) && { series }),
      ...(scenario.hasLoneFaults && probedFunctions),
      ...tasks.functions,
      ...unique.functions,
      ...renewals.functions,
    };
    const releases = new StockReleases(functions);
    const { featureOptions, onStart } = releases;
    const cluster = await SimulatedCluster.create({
      functions,
      seed,
      replicas,
      partitionCount,
      buggify: {
        ...scenario.buggify,
        checksAll: true,
        losesBatch: () => lost.next(),
      },
      logger: (node) => recordingLogger(node, records, () => cluster.time.now),
      hasDisks: scenario.hasDisks,
      // Most clusters with disks have the default, which must keep as much.
      ...(scenario.hasDisks && seed % 5 === 0 && { acks: "durable" }),
      auth: scenario.watchedCallCount > 0 ? authByName : undefined,
      ...(scenario.searchCount > 0 && { featureOptions, onStart }),
      coldKeys: scenario.coldKeys,
      verifyFrames: seed % 8 === 0,
      link: jitteryLink(latencyMs, 0.3),
    });
    return new Simulation(
      { scenario, cluster, functions, records, lost, tasks, unique, renewals, releases },
      isReadable,
    );
  }

  async perform(): Promise<SimulationResult> {
    const { time } = this.#cluster;
    let problem: string | undefined;
    let parts: { faults: Faults; workload: Workload; observer: Observer } | undefined;
    try {
      await this.#bootstrap();
      const clients = await this.#connect();
      const users = await connectUsers(this.#cluster, this.#scenario);
      const workload = new Workload(this.#cluster, this.#scenario, clients);
      const sessions = new SessionCalls(this.#cluster, this.#scenario, workload);
      this.#relays = new RelayCalls(this.#cluster, this.#scenario, workload);
      this.#leases = new LeaseCalls(this.#cluster, this.#scenario, workload);
      const { client } = workload.protectedClient;
      const service = new ServiceWatch(this.#cluster, client, this.#violations);
      const faults = new Faults({
        cluster: this.#cluster,
        scenario: this.#scenario,
        clients: [...clients, ...users].map((_, index) => `client-${index + 1}`),
        note: (text) => {
          this.#transcript.note(text);
        },
        entities: workload.entities,
        call: (entity, count, withinMs) => {
          workload.burst(entity, count, withinMs);
          this.#transactions.burst(withinMs);
          this.#unique.burst(withinMs);
          this.#watched?.callWithin(withinMs);
          this.#searches?.burst(withinMs);
          this.#flow.ambush();
          this.#transfers.ambush(withinMs);
        },
        resumed: sessions.readInside,
        beganAlone: (fault) => service.watch(fault),
      });
      const observer = new Observer(this.#cluster, faults, this.#violations, {
        verdicts: this.#records.verdicts,
        isLossy: this.#scenario.lostShare > 0,
      });
      parts = { faults, workload, observer };
      if (this.#scenario.motionCallCount > 0) {
        this.#motion = new MotionCalls(this.#cluster, this.#scenario, workload);
        await this.#motion.start();
      }
      if (this.#scenario.editCount > 0) {
        this.#editors = new Editors(this.#cluster, this.#scenario);
        await this.#editors.start();
      }
      if (users.length > 0) {
        this.#watched = new WatchedCalls({
          cluster: this.#cluster,
          scenario: this.#scenario,
          functions: this.#functions,
          violations: this.#violations,
          faults,
          clients: users,
        });
        this.#watched.start();
      }
      if (this.#scenario.searchCount > 0) {
        this.#searches = new SearchCalls({
          cluster: this.#cluster,
          scenario: this.#scenario,
          violations: this.#violations,
          releases: this.#releases,
          client,
          faults,
          observer,
        });
        this.#searches.start();
      }
      workload.start();
      sessions.start();
      this.#relays.start(clients);
      this.#leases.start(clients);
      this.#backups.start(clients);
      this.#tasks.start(this.#cluster, workload.protectedClient);
      this.#transactions.start(workload.protectedClient);
      this.#flow.start(workload.protectedClient);
      this.#parcels.start(workload.protectedClient);
      this.#transfers.start(workload.protectedClient, faults);
      this.#tables.start();
      this.#unique.start(this.#cluster);
      this.#renewals.start({ cluster: this.#cluster, who: workload.protectedClient, faults });
      this.#deploys?.start();
      this.#bucket?.start();
      this.#lost.begin();
      faults.start();
      observer.start();
      await time.sleep(this.#scenario.durationMs);
      workload.end();
      this.#transactions.end();
      this.#transfers.end();
      this.#flow.end();
      this.#unique.end();
      this.#deploys?.end();
      this.#bucket?.end();
      faults.stop();
      this.#lost.end();
      await this.#recover(workload, faults, observer);
    } catch (error) {
      problem = error instanceof Error ? (error.stack ?? error.message) : String(error);
    }
    return {
      report: reportOf({
        scenario: this.#scenario,
        cluster: this.#cluster,
        violations: this.#violations,
        transfers: this.#transfers.records,
        counted: { ...this.#renewals.counts, ...this.#releases.counts },
        lostBatches: this.#lost.count,
        hash: this.#transcript.hash,
        ...(parts ?? {}),
      }),
      violations: this.#violations.found,
      problem,
      events: this.#transcript.events,
      transcript: this.#transcript.lines,
    };
  }

  async #bootstrap(): Promise<void> {
    const ids = Array.from({ length: this.#scenario.nodeCount }, (_, i) => `n${i + 1}`);
    const bucket = this.#scenario.bucket?.options;
    for (const id of ids) this.#cluster.start(id, { join: id === "n1" ? [] : ["n1"], bucket });
    const isAtRest = await this.#rest(bootstrapLimitMs);
    this.#violations.check("P3", isAtRest, () => `at bootstrap: ${this.#whyNotAtRest() ?? ""}`);
  }

  async #connect(): Promise<SimulatedClient[]> {
    const { clientCount, unprotectedShare, buggify } = this.#scenario;
    const clients: SimulatedClient[] = [];
    const nodes = [...this.#cluster.lives.keys()];
    const wanted = Array.from({ length: clientCount }, () => true);
    if (unprotectedShare > 0 || buggify.tombstoneMs !== undefined) wanted.push(false);
    for (const isProtected of wanted) {
      const name = `client-${clients.length + 1}`;
      const connecting = this.#cluster.connect<unknown>(nodes, { protection: isProtected });
      clients.push({ name, isProtected, client: await this.#cluster.time.settled(connecting) });
    }
    return clients;
  }

  /** The liveness phase and the judgement. */
  async #recover(workload: Workload, faults: Faults, observer: Observer): Promise<void> {
    const { time } = this.#cluster;
    const healedAt = time.now;
    for (const call of workload.callAll(successLimitMs)) {
      void this.#whenAnswered(call);
    }
    const viewsAt = time.now + viewsLimitMs;
    await time.run({ untilAt: viewsAt, condition: () => this.#viewsAreEqual() });
    this.#violations.check("M2", this.#viewsAreEqual(), () => this.#viewProblem());
    await this.#judgeRest(healedAt);
    faults.settled();
    await time.run({
      untilAt: time.now + successLimitMs,
      condition: () =>
        workload.unansweredCount + this.#flow.unansweredCount === 0 &&
        this.#tasks.unansweredCount + this.#transactions.unansweredCount === 0 &&
        this.#relays?.unansweredCount === 0 &&
        this.#leases?.unansweredCount === 0,
    });
    await askAcross(this.#cluster, this.#scenario, workload, this.#violations);
    await this.#renewals.finish();
    await this.#transfers.finish(workload.protectedClient, this.#violations);
    this.#judgeAnswers(workload, healedAt);
    await time.sleep(Math.max(echoMs, virtualMsMin - time.now));
    // The last calls may have been answered, or run late, after everything had settled.
    await this.#judgeRest(healedAt);
    const motion = await this.#motion?.finish(() => this.#judgeRest(healedAt));
    await this.#editors?.finish(() => this.#judgeRest(healedAt));
    const tasks = await this.#tasks.finish(workload.protectedClient);
    await this.#parcels.finish(() => this.#judgeRest(healedAt));
    await this.#watched?.finish(() => this.#judgeRest(healedAt));
    await this.#deploys?.finish(() => this.#judgeRest(healedAt));
    await this.#searches?.finish(() => this.#judgeRest(healedAt));
    const final = await this.#readAll(workload);
    // Meanwhile a partition may be handed over to its preferred primary.
    await this.#judgeRest(healedAt);
    observer.look();
    this.#judgeCopies();
    const wipes = workload.slateCalls.filter(({ operation }) => operation === "wipe");
    const deleted = new Set([
      ...wipes.map(({ functionName, key }) => entityName(functionName, key)),
      ...(this.#leases?.names ?? []),
    ]);
    observer.judgeCommitted(
      (name) => this.#committed(name),
      (name) =>
        deleted.has(name) ||
        SearchCalls.mayGo(name) ||
        ParcelCalls.mayGo(name) ||
        [MotionCalls, Backups, UniqueCalls, WatchedCalls, TransferCalls, RenewalCalls].some((one) =>
          one.mayGo(name),
        ),
    );
    const history = this.#history(workload, faults, observer);
    judge(history, final, this.#violations);
    if (motion !== undefined) judgeMotion(motion, history, this.#violations);
    const isCalm = this.#scenario.lostShare === 0 && this.#scenario.faults.every(isPlannedMove);
    judgeTasks(tasks, { ...history, isCalm }, this.#violations);
    if (this.#scenario.hasLoneFaults)
      judgeSlowness(this.#cluster.running(), tasks, this.#violations);
    this.#transactions.judge((name) => this.#committed(name), history);
    judgeTransfers(this.#transfers.records, this.#cluster.running(), history, this.#violations);
    this.#tables.judge(history);
    this.#editors?.judge(history, this.#violations);
    this.#judgeFlow(history);
    this.#parcels.judge(history, this.#violations);
    this.#unique.judge(this.#cluster, history, this.#violations);
    this.#renewals.judge(this.#violations);
    await this.#judgeWatchers(workload, final);
    if (this.#watched !== undefined) workload.endQueryWatches();
    await this.#watched?.judgeRelease();
    await this.#judgeBackups(history);
    observer.stop();
    faults.endSupervision();
    await this.#bucket?.finish(history.lossy.length > 0 && !history.hasDisks);
    // The nodes that run now have got their rows from the bucket.
    if (this.#bucket !== undefined) this.#tables.judge(history);
    await this.#loseOwners();
    const found = this.#records.defects;
    this.#violations.check("B2", found.length === 0, () => found.join("; "));
  }

  async #loseOwners(): Promise<void> {
    const scenario = this.#scenario;
    if (scenario.loss === undefined || this.#violations.found.length > 0) return;
    const note = (text: string): void => this.#transcript.note(text);
    const setting = { cluster: this.#cluster, scenario, violations: this.#violations, note };
    await new LossRun(setting, scenario.loss).perform();
  }

  #judgeFlow({ lossy, hasDisks, wasDegraded, endCount }: History): void {
    if (this.#scenario.flowBurstCount === 0 || (lossy.length > 0 && !hasDisks)) return;
    const setting = { wasDegraded, endCount, where: "in the end" };
    judgeFlow(this.#cluster.running(), setting, this.#violations);
  }

  async #judgeBackups({ lossy, hasDisks, wasDegraded }: History): Promise<void> {
    // The cluster itself may have lost money.
    if (lossy.length > 0 && !hasDisks) return;
    for (const lines of this.#backups.taken) {
      await judgeBackup(lines, { seed: this.#scenario.seed, wasDegraded }, this.#violations);
    }
  }

  async #judgeRest(healedAt: number): Promise<void> {
    const isAtRest = await this.#rest(restLimitMs);
    this.#violations.check("P3", isAtRest, () => {
      const waited = String(Math.round(this.#cluster.time.now - healedAt));
      return `${waited} ms after the faults stopped: ${this.#whyNotAtRest() ?? ""}`;
    });
  }

  async #whenAnswered(call: { readonly answer: unknown }): Promise<void> {
    await this.#cluster.time.run({ condition: () => call.answer !== undefined });
  }

  #viewsAreEqual(): boolean {
    return this.#viewProblem() === "";
  }

  #viewProblem(): string {
    const { lives } = this.#cluster;
    for (const { id, state, node, problem } of lives.values()) {
      if (state === "fatal") return `${id} has stopped itself: ${String(problem?.message)}`;
      if (state === "up" && node === undefined) return `${id} is still starting`;
    }
    return viewsDiffer(this.#cluster.running().map(({ parts }) => parts)) ?? "";
  }

  #whyNotAtRest(): string | undefined {
    const problem = this.#viewProblem();
    const nodes = this.#cluster.running();
    return problem === "" ? (whyBusy(nodes) ?? timersWaiting(nodes)) : problem;
  }

  async #rest(limitMs: number): Promise<boolean> {
    const { time } = this.#cluster;
    const untilAt = time.now + limitMs;
    while (time.now < untilAt) {
      if (this.#whyNotAtRest() === undefined) return true;
      await time.sleep(restPollMs);
    }
    return false;
  }

  #judgeAnswers(workload: Workload, healedAt: number): void {
    for (const { id, answer, sentAt, timeoutMs, functionName, key } of workload.allCalls) {
      const name = `call ${id} of ${functionName}/${key}`;
      this.#violations.check("C7", answer !== undefined, () => `${name} has no answer`);
      if (answer?.type === "ok") {
        const { hops } = answer;
        this.#violations.check("P4", hops <= 3, () => `${name} took ${hops} hops`);
      }
      if (sentAt < healedAt || timeoutMs !== successLimitMs) continue;
      this.#violations.check("L1", answer?.type === "ok", () => {
        const how = answer?.type === "failed" ? `${answer.code}: ${answer.message}` : "not at all";
        return `${name}, sent when the faults had stopped, was answered ${how}`;
      });
    }
  }

  /** Reads every entity that was ever called, through a fresh client whose table is current. */
  async #readAll(workload: Workload): Promise<Map<string, Look>> {
    const { time } = this.#cluster;
    const nodes = this.#cluster.running().map(({ identity }) => identity.id);
    const client = await time.settled(this.#cluster.connect<unknown>(nodes));
    await time.sleep(echoMs);
    const final = new Map<string, Look>();
    const reads = [...workload.entities, ...workload.slates].map(async ([functionName, key]) => {
      const name = `${functionName}/${key}`;
      try {
        let look = await lookAt(client, [functionName, key], successLimitMs);
        // While its link is being opened, or during a handover, a call is forwarded.
        for (let again = 0; again < 2 && look.hops !== 1; again++) {
          await this.#pause(echoMs);
          look = await lookAt(client, [functionName, key], successLimitMs);
        }
        const { value, hops } = look;
        final.set(name, value);
        this.#violations.check("P4", hops === 1, () => `${name} was read in ${hops} hops`);
      } catch (error) {
        this.#violations.check("L1", false, () => `${name} cannot be read: ${String(error)}`);
      }
    });
    await time.settled(Promise.all(reads));
    return final;
  }

  /** For code that runs beside what drives the time. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.time.timers.after(ms, resolve));
  }

  /** C1: all owners of a partition hold the same entities with the same contents. */
  #judgeCopies(): void {
    const nodes = this.#cluster.running();
    for (let partition = 0; partition < this.#cluster.partitionCount; partition++) {
      const leader = nodes.find(({ parts }) => parts.partitions.isPrimary(partition));
      const owners = leader?.parts.partitions.replica(partition)?.owners?.processes ?? [];
      const copies = nodes
        .filter(({ parts }) => owners.includes(parts.self))
        .map(({ identity, parts }) => ({
          id: identity.id,
          text: contentsOf(parts.partitions.replica(partition)),
        }));
      const other = copies.find(({ text }) => text !== copies[0]?.text);
      this.#violations.check("C1", other === undefined, () => {
        const who = `${copies[0]?.id ?? ""} and ${other?.id ?? ""}`;
        return `partition ${partition}: ${who} differ: ${copies[0]?.text ?? ""} / ${other?.text ?? ""}`;
      });
    }
  }

  /**
   * C8. A watcher whose node died unnoticed finds out when its link has been silent for a while.
   */
  async #judgeWatchers(workload: Workload, final: ReadonlyMap<string, Look>): Promise<void> {
    const { time } = this.#cluster;
    const watchers = [...workload.watched.keys()];
    await time.run({
      untilAt: time.now + successLimitMs,
      condition: () =>
        watchers.every((watcher) => missedBy(workload, watcher, final) === undefined),
    });
    for (const watcher of watchers) {
      const missed = missedBy(workload, watcher, final);
      this.#violations.check("C8", missed === undefined, () => missed ?? "");
    }
  }

  #committed(name: EntityName): Entity | undefined {
    return committedEntity(this.#cluster.running(), name);
  }

  #history(workload: Workload, faults: Faults, observer: Observer): History {
    const wasDegraded =
      observer.majority.wasLost &&
      this.#cluster.allLives.some(
        ({ node }) => (node?.parts.turns.outcomes.degradedReplyCount ?? 0) > 0,
      );
    return {
      calls: workload.calls,
      slateCalls: workload.slateCalls,
      relays: this.#relays?.records ?? [],
      leases: this.#leases?.records ?? [],
      replicas: this.#scenario.replicas,
      shown: workload.shown,
      lossy: faults.lossy,
      hasDisks: this.#scenario.hasDisks,
      wasDegraded,
      endCount: faults.endCount,
      handedOnAt: workload.handedOnAt,
    };
  }
}

function isPlannedMove(fault: FaultKind): boolean {
  return fault === "join" || fault === "leave";
}

/** What a watcher should have been shown by now. */
function missedBy(
  workload: Workload,
  watcher: string,
  final: ReadonlyMap<string, Look>,
): string | undefined {
  const { entity, ids = [] } = workload.watched.get(watcher) ?? {};
  const name = entity?.join("/") ?? "";
  const known = Object.keys(final.get(name)?.effects ?? {});
  const missing = known.find((id) => !ids.includes(id));
  return missing && `a watcher of ${name} was not shown call ${missing}`;
}

type Partitions = ReturnType<SimulatedCluster["running"]>[number]["parts"]["partitions"];

function contentsOf(replica: ReturnType<Partitions["replica"]>): string {
  const parts: string[] = [];
  for (const name of replica?.entityNames() ?? []) {
    const entity = replica?.glance(name);
    if (entity !== undefined) {
      parts.push(`${name} ${entity.digest} ${entity.contentHash(replica?.forgottenBefore)}`);
    }
  }
  return parts.sort().join(", ");
}

interface LookHandle {
  with(options: object): {
    look(): Promise<{ readonly value: Look; readonly hops: number }>;
  };
}

/** Looks at one entity as users do: by a query, at its primary. */
function lookAt(client: unknown, [functionName, key]: EntityId, timeoutMs: number) {
  const handle = (client as { get(f: string, k: string): LookHandle }).get(functionName, key);
  return handle.with({ reply: "full", timeoutMs }).look();
}
