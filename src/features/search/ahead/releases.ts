/**
 * Keeps the indexes of the running code, and beside them those of two other releases: the *next*, which a
 * deploy prepares, and the *previous*, for a rollback. The previous follows the commits like the running
 * one. The next defers them, and catches up in the sweeps that its deploy asks for.
 *
 * For each function, another release has an index that is a `Twin` of the running one, or else has its own table.
 */
import type { Runtime } from "../../../runtime/feature.ts";
import {
  almostReady,
  type CodeSwitch,
  type NextCode,
  type Preparation,
} from "../../../runtime/registry/next-code.ts";
import { Registry, type RegisteredFunction } from "../../../runtime/registry/registry.ts";
import { UserCode, type CodeSite } from "../../../runtime/registry/user-code.ts";
import type { FunctionIndex } from "../function-index.ts";
import { indexNamesOf } from "../indexed-values.ts";
import type { Side } from "../query/split-table.ts";
import { hasRoom, mustGiveWay } from "./room.ts";
import { haveSameColumns, Twin } from "./twin.ts";

/** The next release is dropped if its deploy has not asked for it for this long. */
const abandonedMs = 30_000;

interface Release {
  readonly id: string;
  readonly parts: Map<string, FunctionIndex>;
  /** The functions that have no part, for lack of memory. */
  readonly withoutRoom: Set<string>;
  /** When it is dropped, by the node's clock. */
  endsAt: number;
  /** The last sweep that its deploy has asked for, as in `NextCode`. */
  sweep?: number | undefined;
  /** Says which index has blocked a node, if any has. */
  problem?: string;
}

export class Releases {
  running: ReadonlyMap<string, FunctionIndex> = new Map();
  /** The indexes of all releases, by function. */
  all: ReadonlyMap<string, readonly FunctionIndex[]> = new Map();
  readonly #runtime: Runtime;
  readonly #create: (registered: RegisteredFunction) => FunctionIndex;
  #next: Release | undefined;
  #previous: Release | undefined;

  constructor(runtime: Runtime, create: (registered: RegisteredFunction) => FunctionIndex) {
    this.#runtime = runtime;
    this.#create = create;
  }

  get #others(): Release[] {
    return [this.#next, this.#previous].filter((release) => release !== undefined);
  }

  /** Makes the registry's code the running one, with what has been prepared for it. */
  switch(change?: CodeSwitch): void {
    const { registry, platform } = this.#runtime;
    const prepared = this.#others.find(({ id }) => id === change?.code)?.parts;
    const keptMs = change?.previousKeptMs ?? 0;
    const previous = newRelease(change?.previousCode ?? "", platform.clock.now() + keptMs);
    const running = new Map<string, FunctionIndex>();
    for (const registered of indexedIn(registry)) {
      const index = this.#adopt(registered, prepared?.get(registered.name), previous);
      index.logsFailures = true;
      index.followCommits();
      running.set(registered.name, index);
    }
    this.#retireTo(previous);
    this.running = running;
    this.#next = undefined;
    this.#previous = keptMs > 0 ? previous : undefined;
    this.#arrange();
  }

  /** Begins or continues to build the indexes of code that is about to run. Returns `undefined` if it has none. */
  prepare(code: NextCode): Omit<Preparation, "stepCount"> | undefined {
    const { id, functions, isUrgent, sweep } = code;
    const now = this.#runtime.platform.clock.now();
    if (this.#previous?.id === id) {
      [this.#next, this.#previous] = [this.#previous, undefined];
      this.#arrange();
    }
    const release = this.#next?.id === id ? this.#next : newRelease(id, 0);
    release.endsAt = Math.max(release.endsAt, now + abandonedMs);
    noteSweep(release, sweep);
    const indexed = indexedIn(new Registry(functions));
    if (indexed.length === 0) return undefined;
    const lacking = indexed.filter(
      ({ name }) => !release.parts.has(name) && !release.withoutRoom.has(name),
    );
    if (release !== this.#next || lacking.length > 0) {
      this.#next = release;
      for (const registered of lacking) this.#add(release, this.#apart(registered, release));
      this.#arrange();
    }
    this.look();
    return preparationOf(release, isUrgent);
  }

  /** How far the next release is prepared, for each function. */
  get nextShares(): [functionName: string, share: number][] {
    const sides = ["led", "standby"] as const;
    return Array.from(this.#next?.parts ?? [], ([name, part]) => {
      const shareMax = sides.some((side) => part.isPassing(side)) ? almostReady : 1;
      return [name, Math.min(builtShareOf([part], sides), shareMax)];
    });
  }

  /** Drops what has ended or must give way, and gives diverged twins an index of their own. */
  look(): void {
    const now = this.#runtime.platform.clock.now();
    const before = this.#others;
    if (this.#next !== undefined && now >= this.#next.endsAt) this.#next = undefined;
    const previous = this.#previous;
    if (previous !== undefined && (now >= previous.endsAt || previous.problem !== undefined))
      this.#previous = undefined;
    let hasChanged = this.#others.length < before.length;
    for (const release of this.#others) {
      for (const [name, part] of [...release.parts]) {
        const isOver = part.twin?.hasDiverged ?? mustGiveWay(this.#runtime);
        if (!isOver) continue;
        hasChanged = true;
        release.parts.delete(name);
        this.#addIndex(release, part.registered);
      }
    }
    if (hasChanged) this.#arrange();
  }

  /** Ends all indexing. */
  close(): void {
    this.#next = this.#previous = undefined;
    for (const index of [...this.all.values()].flat()) index.close();
  }

  /** Returns the index of a function's new code, and notes what `previous` can keep of the old one. */
  #adopt(
    registered: RegisteredFunction,
    part: FunctionIndex | undefined,
    previous: Release,
  ): FunctionIndex {
    const former = this.running.get(registered.name);
    if (part !== undefined) part.registered = registered;
    if (part !== undefined && part.twin === undefined) return part;
    if (part?.twin?.hasDiverged === false) {
      former!.swapWith(part);
      previous.parts.set(registered.name, part);
      return former!;
    }
    if (!hasRoom(this.#runtime, former?.rows.table.bytes ?? 0))
      previous.withoutRoom.add(registered.name);
    return this.#create(registered);
  }

  /** Hands the running indexes to the release that they belong to from now on. */
  #retireTo(previous: Release): void {
    for (const [name, former] of this.running) {
      const part = previous.parts.get(name) ?? former;
      part.registered = this.#apart(part.registered, previous);
      part.logsFailures = false;
      if (this.#mayMigrateWrites(part.registered)) part.defersChanges = true;
      else part.followCommits();
      // Code that has blocked a node must not run again because its fix was deployed.
      if (previous.withoutRoom.has(name) || hasBlocked(former)) previous.parts.delete(name);
      else previous.parts.set(name, part);
    }
  }

  #add(release: Release, registered: RegisteredFunction): void {
    const running = this.running.get(registered.name);
    if (running !== undefined && haveSameColumns(running.registered, registered))
      this.#addPart(release, registered).twin = new Twin(running);
    else this.#addIndex(release, registered);
  }

  /** Gives a function of a release its own index, if there is room. The previous release yields to the next. */
  #addIndex(release: Release, registered: RegisteredFunction): void {
    const { name } = registered;
    const bytesOf = (one: string): number => this.running.get(one)?.rows.table.bytes ?? 0;
    // The gauge does not show yet what the release's other indexes will take.
    const owed = [...release.parts].map(([one, part]) =>
      part.twin ? 0 : Math.max(0, bytesOf(one) - part.rows.table.bytes),
    );
    let bytes = owed.reduce((sum, each) => sum + each, bytesOf(name));
    if (!hasRoom(this.#runtime, bytes) && release === this.#next) {
      for (const part of this.#previous?.parts.values() ?? []) bytes -= part.rows.table.bytes;
      this.#previous = undefined;
    }
    if (mustGiveWay(this.#runtime) || !hasRoom(this.#runtime, bytes)) release.withoutRoom.add(name);
    else this.#addPart(release, registered);
  }

  #addPart(release: Release, registered: RegisteredFunction): FunctionIndex {
    const part = this.#create(registered);
    part.logsFailures = release === this.#next;
    part.defersChanges = release === this.#next || this.#mayMigrateWrites(registered);
    release.parts.set(registered.name, part);
    return part;
  }

  /** Whether other code may have to migrate a key again after each write of the running code. */
  #mayMigrateWrites({ name, code }: RegisteredFunction): boolean {
    const { registry } = this.#runtime;
    return code.migrates && registry.has(name) && registry.find(name).code.version < code.version;
  }

  /** Closes the indexes that no release has any more. */
  #arrange(): void {
    const all = new Map<string, FunctionIndex[]>();
    for (const parts of [this.running, ...this.#others.map((release) => release.parts)])
      for (const [name, part] of parts) all.set(name, [...(all.get(name) ?? []), part]);
    for (const [name, indexes] of this.all)
      for (const index of indexes) if (all.get(name)?.includes(index) !== true) index.close();
    this.all = all;
  }

  /**
   * Returns code that runs under the watchdog with a name of its own. If it blocks a node, the
   * quarantine then spares the running release and any later one.
   */
  #apart(registered: RegisteredFunction, release: Release): RegisteredFunction {
    const watched = this.#runtime.registry.userCode;
    const operation = `[index of release ${release.id || "0"}]` as const;
    const userCode = new UserCode();
    userCode.watch = (site, code) => watched.watch({ ...site, operation }, code);
    userCode.refusal = (site: CodeSite) => {
      const refusal = watched.refusal({ ...site, operation });
      if (refusal !== undefined)
        release.problem = `the new index of ${registered.name} has blocked a node; latticework doctor names the key`;
      return refusal;
    };
    return { ...registered, userCode };
  }
}

/** Begins the sweep that a deploy asks for, unless it has asked for that one before. */
function noteSweep(release: Release, sweep: NextCode["sweep"]): void {
  if (sweep !== release.sweep && sweep !== 0) for (const part of deferring(release)) part.sweep();
  release.sweep = sweep;
}

function preparationOf(release: Release, isUrgent: boolean): Omit<Preparation, "stepCount"> {
  const sides: readonly Side[] = isUrgent ? ["led"] : ["led", "standby"];
  const deferred = deferring(release);
  const backlogsMs = deferred.flatMap((part) => sides.map((side) => part.backlogMs(side)));
  return {
    share: builtShareOf([...release.parts.values()], sides),
    isSweeping: deferred.some((part) => sides.some((side) => part.isPassing(side))),
    backlogMs: backlogsMs.reduce((sum, each) => sum + each, 0),
    withoutRoom: [...release.withoutRoom],
    problem: isUrgent ? "" : (release.problem ?? ""),
  };
}

function builtShareOf(parts: readonly FunctionIndex[], sides: readonly Side[]): number {
  return meanOf(parts.flatMap((part) => sides.flatMap((side) => part.progress(side))));
}

function deferring({ parts }: Release): FunctionIndex[] {
  return [...parts.values()].filter((part) => part.defersChanges);
}

/** The mean of shares from 0 to 1, which is 1 if there are none. */
export function meanOf(shares: readonly number[]): number {
  return shares.length === 0 ? 1 : shares.reduce((sum, share) => sum + share) / shares.length;
}

function newRelease(id: string, endsAt: number): Release {
  return { id, parts: new Map(), withoutRoom: new Set(), endsAt };
}

function indexedIn(registry: Registry): RegisteredFunction[] {
  const all = registry.names.map((name) => registry.find(name));
  return all.filter((registered) => indexNamesOf(registered).length > 0);
}

function hasBlocked({ rows }: FunctionIndex): boolean {
  return [...rows.failedKeys()].some(({ values }) => values["reason"] === "quarantine");
}
