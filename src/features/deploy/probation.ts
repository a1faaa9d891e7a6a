/**
 * For some time after a deploy, keeps the process alive through uncaught exceptions and
 * `process.exit`, and reports them as faults. All nodes run the same top-level code at once, so a
 * delayed exception or exit would otherwise kill them all together.
 */
import { LatticeError } from "../../model/error.ts";
import { guardExit } from "../../platform/node/exit-guard.ts";
import type { Platform, Timers } from "../../platform/platform.ts";
import { describeError } from "./load-bundle.ts";
import type { Bundle } from "./releases.ts";
import { traceNameIn, traceNameOf } from "./stack-traces.ts";

/** How long a newly loaded release is watched for crashes. */
export const probationMs = 600_000;
const faultsKept = 100;

export class Probation {
  readonly #platform: Platform;
  /** The first fault of each bundle that has had one, by the bundle's id. */
  readonly #faults = new Map<string, string>();
  /**
   * The descriptions of faults other than each bundle's first. They are remembered so that a
   * recurring fault is not logged every time.
   */
  readonly #recurring = new Set<string>();
  /**
   * The descriptions of recurring faults, without their varying details (see `kindOf`). They keep a
   * newer bundle from being blamed for an old fault whose message varies.
   */
  readonly #recurringKinds = new Set<string>();
  /** The bundles that this process has loaded for a deploy or a rollback, the newest first. */
  #bundles: readonly Bundle[] = [];
  #timer: ReturnType<Timers["after"]> | undefined;
  #endGuard: (() => void) | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /**
   * Starts guarding the process against a bundle's exceptions and exits. Call it before loading the
   * bundle.
   */
  begin(bundle: Bundle): void {
    this.#bundles = [bundle, ...this.#bundles].slice(0, faultsKept);
    this.#faults.delete(bundle.id);
    this.#endGuard ??= guardExit({
      refuses: (call) => traceNameIn(call) !== undefined,
      survived: (error) => this.#survived(error),
    });
    this.#timer?.cancel();
    this.#timer = this.#platform.timers.after(probationMs, () => {
      // The timers of faulty code run until the process ends, even after a rollback.
      if (this.#faults.size + this.#recurring.size === 0) this.close();
    });
  }

  /** Describes the bundle's first uncaught exception or `process.exit`, if there was one. */
  faultOf({ id }: Bundle): string | undefined {
    return this.#faults.get(id);
  }

  close(): void {
    this.#timer?.cancel();
    this.#endGuard?.();
    this.#endGuard = undefined;
  }

  #survived(error: unknown): void {
    // A handler has used its context too late, which `start` always survives.
    if (error instanceof LatticeError && error.code === "cancelled") return;
    const fault = describeError(error);
    const name = traceNameIn(error);
    const kind = kindOf(error);
    if (!this.#recurring.has(fault))
      this.#platform.logger.error("deployed code would have ended this node", { error });
    // The stack of a failed connection names no code, so the newest bundle gets the blame.
    const blamed = this.#bundles.find((bundle) =>
      name === undefined ? !this.#recurringKinds.has(kind) : name === traceNameOf(bundle),
    );
    if (blamed !== undefined && !this.#faults.has(blamed.id)) this.#faults.set(blamed.id, fault);
    else {
      if (this.#recurring.size < faultsKept) this.#recurring.add(fault);
      if (this.#recurringKinds.size < faultsKept) this.#recurringKinds.add(kind);
    }
  }
}

/**
 * Describes an error without the details that vary between occurrences: paths, addresses and
 * numbers.
 */
function kindOf(error: unknown): string {
  const { syscall, code } = Object(error) as Partial<NodeJS.ErrnoException>;
  if (syscall !== undefined && code !== undefined) return `${syscall} ${code}`;
  return describeError(error).replace(/\d+/g, "0");
}
