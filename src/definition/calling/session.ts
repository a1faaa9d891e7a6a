import type { HandleOf } from "./handle.ts";

/**
 * A series of calls in which each sees everything that earlier ones wrote or read, whichever node
 * answers. If no reachable copy can guarantee that, the call fails with `unavailable`: a session is
 * never served without a majority.
 */
export interface Session<F> {
  /** Returns a handle whose calls belong to this session. */
  get<N extends keyof F & string>(name: N, key: string): HandleOf<F, N, true>;
  /**
   * Returns a token that records what the session has seen, in a few bytes per partition called. A
   * session resumed from it (`connect({ token })`, `node.session({ token })`) never reads older
   * state.
   */
  token(): string;
}

export interface SessionOptions {
  /** Token of the session to continue. @default a new session */
  readonly token?: string | undefined;
}
