/** Keeps this node running the newest release in the cluster's history. */
import type { Functions } from "../../definition/function-definition.ts";
import { LatticeError } from "../../model/error.ts";
import type { AuthOption } from "../../runtime/clients/access.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { CodeSwitch, Preparation } from "../../runtime/registry/next-code.ts";
import { Registry } from "../../runtime/registry/registry.ts";
import { pieceCountOf, pieceOf, type CodeStore } from "./code-store.ts";
import type { CrashRecord } from "./crash-record.ts";
import { examineKeys } from "./impact/examine-keys.ts";
import { definitionsIn, type Definitions } from "./impact/plan.ts";
import { probationMs, type Probation } from "./probation.ts";
import {
  newerOf,
  numberOf,
  replaced,
  type Bundle,
  type History,
  type Release,
} from "./releases.ts";
import { ask, type Answers, type PrepareRequest } from "./requests.ts";

/** The services of the process that a node needs to run deployed code. */
export interface CodeWorld {
  /** The functions that the node was started with. */
  readonly own: Functions;
  /**
   * The release that the node last ran, according to its data folder. The node starts with this
   * code.
   */
  readonly remembered: Running | undefined;
  readonly sha256: (source: Uint8Array) => string;
  /**
   * Loads a bundle and returns what it exports.
   * @param isNew whether a deploy or a check has just brought the bundle to this node. Any other
   *   bundle may name options that no longer exist.
   * @throws Error that explains why loading failed
   */
  readonly load: (bundle: Bundle, source: Uint8Array, isNew?: boolean) => Promise<Program>;
  /** Caches the running release in the data folder. Never rejects. */
  readonly remember: (running: Running) => Promise<void>;
  readonly residentBytes: () => number;
  readonly probation: Pick<Probation, "begin" | "faultOf">;
  /** Tracks the crashes that a release causes. Absent without a data folder. */
  readonly crashes?: Pick<CrashRecord, "holds" | "watch"> | undefined;
  /**
   * Stops monitoring the process for crashes. Called when the node has stopped or failed to start.
   */
  readonly close: () => void;
}

export interface Program {
  readonly functions: Functions;
  /** If this is absent, the `auth` that the node was started with applies. */
  readonly auth?: AuthOption | undefined;
}

export interface Running extends Pick<Program, "auth"> {
  readonly history: History;
  /** The bundle of the newest release. Empty if the node runs the code that it was started with. */
  readonly source: Uint8Array;
}

interface Loaded extends Program {
  readonly source: Uint8Array;
}

/** How often a node polls the release history, in case it missed the notice of a deploy. */
const lookEveryMs = 10_000;
const startRetryMs = 250;
/** How many deploys and checks can be under way at once without displacing each other. */
const verifiedMax = 4;
/** A deploy that has not asked this node to prepare for this long counts as ended. */
const preparingMs = 15_000;
const fetching = "this node is fetching the deployed code: try again";
const unconfirmed =
  "this node cannot read which release is deployed, so it admits only operators: try again";
const noSource = new Uint8Array(0);

export class RunningCode {
  /** The newest release history that this node knows. */
  history: History;
  /**
   * Whether the node has code to run. `broken` means that it has started but cannot load the
   * release.
   */
  phase: "starting" | "broken" | "running" = "starting";
  readonly #runtime: Runtime;
  readonly #store: CodeStore;
  readonly #world: CodeWorld;
  /** Why this node does not run the newest release; "" if it does. */
  #loadProblem = "";
  #running: Running | undefined;
  /**
   * Whether clients must wait until this node runs a release that it has read from the store. The one in
   * its data folder may be outdated, and have an `auth` that admits revoked logins.
   */
  #isUnconfirmed: boolean;
  /**
   * The latest bundles that were loaded for verification, by id. They are kept to be tried on keys,
   * and so that the switch need not run their top level again.
   */
  readonly #verified = new Map<string, Loaded>();
  /** The bundle to which this node has last switched. A rollback tries its schemas afterward. */
  #switched: { readonly id: string; readonly functions: Functions } | undefined;
  /** The last request to prepare, and when it came. */
  #preparing: (PrepareRequest & { readonly askedAt: number }) | undefined;
  #look: Promise<void> = Promise.resolve();
  #nextLook: Promise<void> | undefined;

  constructor(runtime: Runtime, store: CodeStore, world: CodeWorld) {
    this.#runtime = runtime;
    this.#store = store;
    this.#world = world;
    this.#running = world.remembered;
    this.history = world.remembered?.history ?? [];
    runtime.registry.isProvisional = true;
    // The node's own `auth` names these functions, even while a release runs in their place.
    runtime.registry.learnNames(world.own);
    runtime.access.withhold(fetching, world.remembered?.auth);
    this.#isUnconfirmed = !runtime.access.isOpen;
  }

  /** The number of the release that this node runs. */
  get release(): number {
    return numberOf(this.#running?.history ?? []);
  }

  /** What is wrong with the newest release on this node, or "". */
  get problem(): string {
    const bundle = this.#running?.history[0]?.bundle;
    const fault = bundle && this.#world.probation.faultOf(bundle);
    if (this.#loadProblem !== "" || fault === undefined) return this.#loadProblem;
    return `release ${this.release} would have ended the process: ${fault}`;
  }

  /** The deploy or rollback for which this node is building indexes. */
  get preparing(): PrepareRequest | undefined {
    const now = this.#runtime.platform.clock.now();
    return now < (this.#preparing?.askedAt ?? -Infinity) + preparingMs
      ? this.#preparing
      : undefined;
  }

  readonly answers: Answers = {
    verify: (bundle) => this.verify(bundle ?? undefined),
    prepare: (request) => this.#prepare(request),
    look: async () => {
      await this.look();
      return { release: this.release, problem: this.problem };
    },
    history: () => (this.phase === "running" ? this.#running!.history : null),
    piece: ([id, index]) => {
      const verified = this.#verified.get(id);
      if (verified !== undefined) return pieceOf(verified.source, index);
      const { history, source } = this.#running ?? {};
      return history?.[0]?.bundle?.id === id ? pieceOf(source!, index) : null;
    },
    examine: (assignment) => {
      const { bundleId, functionName, isAhead } = assignment.plan;
      if (bundleId === undefined) return examineKeys(this.#runtime, assignment, undefined);
      const next = this.definitionsOf(bundleId)?.get(functionName);
      if (next === undefined) return null;
      const running = isAhead ? this.#copyOfRunning().get(functionName) : undefined;
      return examineKeys(this.#runtime, assignment, { next, running });
    },
  };

  /**
   * The functions of a verified bundle. They get a registry of their own, so that their faults do
   * not put the running code in quarantine.
   */
  definitionsOf(bundleId: string): Definitions | undefined {
    const isRunning = this.#switched?.id === bundleId;
    const functions = isRunning
      ? this.#switched!.functions
      : this.#verified.get(bundleId)?.functions;
    return functions && definitionsIn(new Registry(functions));
  }

  /** The `auth` that a verified bundle exports, if any. */
  authOf(bundleId: string): AuthOption | undefined {
    return this.#verified.get(bundleId)?.auth;
  }

  /** The functions that this node serves, in a registry of their own, since a trial may interrupt them. */
  #copyOfRunning(): Definitions {
    const { registry } = this.#runtime;
    const names = this.phase === "running" ? registry.names : [];
    const entries = names.map((name) => [name, registry.find(name).definition] as const);
    return definitionsIn(new Registry(Object.fromEntries(entries) as Functions));
  }

  #prepare(request: PrepareRequest): Preparation | "unloaded" | null {
    const { id, at, bundleId, isUrgent, sweep } = request;
    const { hooks, platform } = this.#runtime;
    if (this.phase !== "running") return null;
    const functions = bundleId === "" ? this.#world.own : this.#verified.get(bundleId)?.functions;
    if (functions === undefined) return "unloaded";
    const other = this.preparing;
    if (other !== undefined && (other.at > at || (other.at === at && other.id > id))) {
      return {
        share: 0,
        isSweeping: false,
        backlogMs: 0,
        stepCount: 0,
        withoutRoom: [],
        problem: replaced,
      };
    }
    const code = { id: bundleId, functions, isUrgent, sweep };
    const preparation = hooks.prepareCode.map((prepare) => prepare(code)).find(Boolean);
    if (preparation !== undefined) this.#preparing = { ...request, askedAt: platform.clock.now() };
    return preparation ?? null;
  }

  /** Checks for a new release now, and then periodically. */
  start(): void {
    void this.look().then(() => {
      const isStarting =
        this.phase === "starting" ||
        (this.phase === "running" && this.#isUnconfirmed && this.#loadProblem === "");
      const pauseMs = isStarting ? startRetryMs : lookEveryMs;
      this.#runtime.scheduler.after(pauseMs, () => this.start());
    });
  }

  /**
   * Checks for a new release and switches to it. Resolves after a check that began after this call,
   * and never rejects.
   */
  look(): Promise<void> {
    this.#nextLook ??= this.#look.then(() => {
      this.#nextLook = undefined;
      this.#look = this.#catchUp().catch((error: unknown) => this.#runtime.defects.note(error));
      return this.#look;
    });
    return this.#nextLook;
  }

  async #catchUp(): Promise<void> {
    const stored = await this.#store.history().catch(() => undefined);
    // The store may be out of reach, or have been emptied.
    const asksPeers = this.phase !== "running" && !stored?.length;
    const known = asksPeers ? await this.#historiesOfPeers() : [];
    if (stored !== undefined) known.push(stored);
    if (known.length === 0 && this.#running === undefined) return;
    this.history = known.reduce(newerOf, this.history);
    try {
      await this.#run(this.history, stored !== undefined);
    } catch (error) {
      await this.#failed(error);
    }
  }

  /** @param isConfirmed whether the store has just been read */
  async #run(history: History, isConfirmed: boolean): Promise<void> {
    const { access } = this.#runtime;
    this.#checkGuarded(history);
    const isOther = history !== this.#running?.history;
    if (isOther && this.#isUnconfirmed && this.#loadProblem === "") access.withhold(fetching);
    if (isOther) await this.#switchTo(history, isConfirmed);
    else if (this.#isUnconfirmed || this.phase !== "running") this.#admit(isConfirmed);
    if (this.phase === "starting") this.#mentionOverride();
    this.phase = "running";
    this.#runtime.registry.isProvisional = false;
    this.#loadProblem = "";
  }

  /** An open node must not go on serving the data that a release's `auth` is to protect. */
  #checkGuarded([release]: History): void {
    const { access, registry } = this.#runtime;
    if (release?.bundle?.hasAuth !== true || !access.isOpen) return;
    if (this.phase === "running") this.phase = "broken";
    registry.isProvisional = true;
    throw unguarded();
  }

  /** Puts the `auth` of the running release in force. Operators need it even without the store, to repair that. */
  #admit(isConfirmed: boolean): void {
    const { access } = this.#runtime;
    this.#isUnconfirmed &&= !isConfirmed;
    if (this.#isUnconfirmed) access.useForOperators(unconfirmed, this.#running!.auth);
    else access.use(this.#running!.auth);
  }

  /**
   * Logs that a deployed release overrides the file that the node was started with, so local edits
   * have no effect. This is logged at every start, because the node cannot tell whether that file's
   * imports have changed.
   */
  #mentionOverride(): void {
    const bundle = this.history[0]?.bundle;
    if (bundle === undefined) return;
    this.#runtime.platform.logger.info(
      `deployed release ${this.release} (${bundle.file}) overrides the start file: changes to the ` +
        "functions there take effect only after latticework rollback 0",
    );
  }

  /**
   * Checks a release's crash record before the release is loaded.
   * @throws Error if the release keeps crashing this node. Not loading it keeps the node up, so
   *   that it can accept a rollback.
   */
  async #checkCrashes(release: Release): Promise<void> {
    const { crashes } = this.#world;
    if (
      crashes?.holds(release) === true &&
      (this.phase === "broken" || !(await this.#isRunElsewhere()))
    ) {
      throw new Error("this node keeps dying of it, and waits a minute for latticework rollback");
    }
    crashes?.watch(release);
  }

  async #isRunElsewhere(): Promise<boolean> {
    const others = await this.#historiesOfPeers();
    return others.some(([release]) => release?.id === this.history[0]?.id);
  }

  async #switchTo(history: History, isConfirmed: boolean): Promise<void> {
    const [release] = history;
    if (release !== undefined) await this.#checkCrashes(release);
    const id = release?.bundle?.id ?? "";
    const { functions, source, auth } =
      this.#verified.get(id) ?? (await this.#load(release?.bundle));
    this.#verified.delete(id);
    this.#switched = { id, functions };
    await this.#world.remember({ history, source });
    // Kinds were checked against the release before, which this node may never have run.
    if (release !== undefined) this.#runtime.replaceFunctions(functions, this.#switchOf(release));
    this.#preparing = undefined;
    this.#running = { history, source, auth };
    this.#admit(isConfirmed);
    if (release === undefined) return;
    const fields = { release: release.number, by: release.by, sha256: release.bundle?.sha256 };
    this.#runtime.platform.logger.info("runs another release", fields);
  }

  /** The code that a deploy replaces is kept ready for a rollback while the new code is on probation. */
  #switchOf({ at, bundle, rollbackTo }: Release): CodeSwitch {
    const isKept = this.phase === "running" && rollbackTo === undefined;
    return {
      at,
      code: bundle?.id ?? "",
      previousCode: this.#running?.history[0]?.bundle?.id ?? "",
      previousKeptMs: isKept ? at + probationMs - this.#runtime.clusterNow() : 0,
    };
  }

  /**
   * Handles a release that fails to load. A starting node exits if other nodes can run the code. If
   * none can, it stays up to accept the rollback.
   */
  async #failed(error: unknown): Promise<void> {
    const problem = `release ${numberOf(this.history)} ${reasonOf(error)}`;
    if (problem !== this.#loadProblem) this.#runtime.platform.logger.error(problem);
    this.#loadProblem = problem;
    if (this.phase === "starting") {
      if (!(await this.#isRunElsewhere())) this.phase = "broken";
      else if (!isPassing(error)) this.#runtime.fatal(new LatticeError("incompatible", problem));
    }
    if (this.phase === "broken" || (this.phase === "running" && this.#isUnconfirmed))
      this.#admitWithoutCode();
  }

  /** The node's own `auth` may accept what the release's refuses, so it cannot stand in for that. */
  #admitWithoutCode(): void {
    const { access } = this.#runtime;
    if (this.history[0]?.bundle?.hasAuth !== true) return access.use();
    const way = "run latticework rollback with LATTICEWORK_SECRET";
    access.withhold(`this node cannot load the deployed auth, and its log says why: ${way}`);
  }

  /**
   * Loads a bundle without switching to it, and returns the problem, or "".
   * @param source the content of a new bundle; a stored one is fetched
   * @throws LatticeError `unavailable` if the bundle cannot be fetched
   */
  async verify(bundle: Bundle | undefined, source?: Uint8Array): Promise<string> {
    try {
      if (bundle !== undefined) this.#world.probation.begin(bundle);
      const loaded = await this.#load(bundle, source);
      if (loaded.auth !== undefined && this.#runtime.access.isOpen) throw unguarded();
      // A node that serves nothing may still have the definitions of its start file.
      if (this.phase === "running") this.#runtime.registry.checkReplacement(loaded.functions);
      if (bundle !== undefined) this.#verified.set(bundle.id, loaded);
      for (const id of [...this.#verified.keys()].slice(0, -verifiedMax)) this.#verified.delete(id);
      return "";
    } catch (error) {
      if (isPassing(error)) throw error;
      return reasonOf(error);
    }
  }

  async #load(bundle: Bundle | undefined, given?: Uint8Array): Promise<Loaded> {
    if (bundle === undefined) return { functions: this.#world.own, source: noSource };
    const source = given ?? (await this.#fetch(bundle));
    return { ...(await this.#world.load(bundle, source, given !== undefined)), source };
  }

  async #fetch(bundle: Bundle): Promise<Uint8Array> {
    const pieces: Uint8Array[] = [];
    let failure: LatticeError | undefined;
    for (let index = 0; index < pieceCountOf(bundle); index++) {
      const stored =
        failure ??
        (await this.#store.piece(bundle, index).catch((error: unknown) => error as LatticeError));
      if (stored instanceof LatticeError) failure = stored;
      const piece = stored instanceof Uint8Array ? stored : await this.#pieceOfPeer(bundle, index);
      if (piece !== undefined) pieces.push(piece);
      else if (failure === undefined) throw new Error("its bundle is not stored in the cluster");
      else throw new LatticeError("unavailable", `its bundle is out of reach: ${failure.message}`);
    }
    const source = Buffer.concat(pieces);
    if (this.#world.sha256(source) !== bundle.sha256) throw new Error("its bundle is damaged");
    return source;
  }

  async #pieceOfPeer({ id }: Bundle, index: number): Promise<Uint8Array | undefined> {
    for (const node of this.#runtime.requests.peers) {
      const piece = await ask(this.#runtime, node, "piece", [id, index]).catch(() => null);
      if (piece !== null) return piece;
    }
    return undefined;
  }

  /** Asks the other nodes for the release histories that they run. */
  async #historiesOfPeers(): Promise<History[]> {
    const { peers } = this.#runtime.requests;
    const asked = peers.map((node) => ask(this.#runtime, node, "history", null).catch(() => null));
    return (await Promise.all(asked)).filter((answer) => answer !== null);
  }
}

/**
 * A node that was started without `auth` links to any local process, and has chosen its defaults
 * accordingly. So a release cannot give it one.
 */
function unguarded(): Error {
  return new Error(
    "it exports auth, but this node was started without: restart the nodes with a file that exports auth",
  );
}

function isPassing(error: unknown): boolean {
  return error instanceof LatticeError && error.code === "unavailable";
}

function reasonOf(error: unknown): string {
  return `cannot be run: ${error instanceof Error ? error.message : String(error)}`;
}
