/** What the process with the browsers of `crowds` is told, and says. */
export interface CrowdPlan {
  readonly address: string;
  readonly clients: number;
  readonly key: string;
  /** Of each call. */
  readonly timeoutMs: number;
}

/** All have voted, and are still connected. */
export interface CrowdReport {
  readonly type: "voted";
  readonly accepted: number;
  /** Code of the first refusal. */
  readonly refusal: string;
}
