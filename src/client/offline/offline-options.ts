import type { LatticeError } from "../../model/error.ts";

export interface OfflineOptions {
  /**
   * The name of the offline store. Clients of one origin with the same name share their calls and
   * documents. Use one name per user and cluster, because a stored call is sent with the
   * credentials in use at that time.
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
