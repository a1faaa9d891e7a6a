/**
 * Runs user code other than handlers and queries, such as a task or an `index`. The quarantine
 * feature plugs its watchdog in here, to detect code that hangs or crashes the process. Without
 * that feature, the code simply runs.
 */
import type { LatticeError } from "../../model/error.ts";

/** Identifies a piece of user code and the entity that it runs for. */
export interface CodeSite {
  /** The entity that the user code runs for, or `undefined` for the `auth` callback. */
  readonly entity: string | undefined;
  /**
   * The name of the user code as shown to operators, such as `[index]`. The brackets distinguish it
   * from a handler.
   */
  readonly operation: `[${string}]` | "(route)";
  /**
   * Tracks whether asynchronous user code has finished. After that, the watchdog no longer blames
   * it for a hang or crash in a callback that it left behind.
   */
  readonly lifetime?: { readonly isOver: boolean };
}

export class UserCode {
  /**
   * Returns the error to fail with if the user code at `site` is quarantined.
   * @param deadlineAt when the caller gives up, if one is waiting
   */
  refusal: (site: CodeSite, deadlineAt?: number) => LatticeError | undefined = () => undefined;
  /**
   * Runs user code under the watchdog, so that a hang or crash of the process is attributed to
   * `site`.
   */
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
