/**
 * Runs user code other than handlers and queries, such as a task or an `index`, under the watchdog.
 * The quarantine plugs in here; without it, the code simply runs.
 */
import type { LatticeError } from "../../model/error.ts";

/** Names one run of user code. */
export interface CodeSite {
  /** The entity that the code runs for. `auth` has none. */
  readonly entity: string | undefined;
  /** The name that operators see. Square brackets set it apart from handlers: `[index]`. */
  readonly operation: `[${string}]`;
  /**
   * Tracks when asynchronous code ends. Callbacks that it leaves behind are not blamed on it after
   * that.
   */
  readonly lifetime?: { readonly isOver: boolean };
}

export class UserCode {
  /**
   * The error that says why this code must not run now, if it is quarantined.
   * @param deadlineAt when the caller gives up, if one is waiting
   */
  refusal: (site: CodeSite, deadlineAt?: number) => LatticeError | undefined = () => undefined;
  /** Runs code so that it is blamed if it blocks or ends the process. */
  watch: <T>(site: CodeSite, code: () => T) => T = (_, code) => code();
  /** Callbacks that run whenever a quarantine ends, so that refused work can resume. */
  readonly onRelease: (() => void)[] = [];

  /**
   * Runs user code under the watchdog.
   * @throws LatticeError `unavailable` if the code is quarantined; whatever the code throws
   */
  run<T>(site: CodeSite, code: () => T): T {
    const refusal = this.refusal(site);
    if (refusal !== undefined) throw refusal;
    return this.watch(site, code);
  }
}
