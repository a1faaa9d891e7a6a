import type { HandleOf } from "./handle.ts";

/**
 * Calls in one session: each sees what earlier ones wrote and were shown, whichever node answers.
 * If no reachable copy can guarantee that, the call fails with `unavailable`: a session is never
 * served without a majority.
 */
export interface Session<F> {
  /** Returns a handle whose calls belong to this session. */
  get<N extends keyof F & string>(name: N, key: string): HandleOf<F, N, true>;
  /**
   * What the session has seen so far, a few bytes for each partition that it has called. A session
   * that continues from it (`connect({ token })`, `node.session({ token })`) is never shown
   * anything older.
   */
  token(): string;
}

export interface SessionOptions {
  /** Token of the session to continue. @default a new session */
  readonly token?: string | undefined;
}
