import type { LatticeError } from "../../model/error.ts";

export interface OfflineOptions {
  /**
   * The name of the offline store. Clients of one origin with the same name share their calls and
   * documents. Use one name per user and cluster: a client that starts without a node may be unable
   * to tell its user from the last one.
   */
  readonly name: string;
  /**
   * Called with the outcome of each stored call, in the tab that sent it. The call's promise may
   * have been lost in a reload.
   */
  readonly onSettled?: ((call: SettledCall) => void) | undefined;
}

export interface SettledCall {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly input: unknown;
  readonly value?: unknown;
  /**
   * Why the call failed. The code is `indeterminate` if it was sent and its outcome can no longer
   * be learned.
   */
  readonly error?: LatticeError;
}
