import type { LatticeError } from "../../model/error.ts";

export interface OfflineOptions {
  /**
   * Clients of one origin with the same name share their calls and documents. Give each user and each
   * cluster its own: a kept call is made as whoever is connected then.
   */
  readonly name: string;
  /** Is told how each kept call has ended, in the tab that sent it: its promise may have gone with its page. */
  readonly onSettled?: ((call: SettledCall) => void) | undefined;
}

export interface SettledCall {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly input: unknown;
  readonly value?: unknown;
  /** With the code `indeterminate` if it was sent, and nobody knows any more whether it ran. */
  readonly error?: LatticeError;
}
