/** What the judge of `three-hosts` answers. */
export interface HostsJudgement {
  readonly calls: number;
  readonly failed: number;
  /** Ids of the nodes that ran them. */
  readonly answeredBy: readonly string[];
  /** Acknowledged writes that no count has. */
  readonly lost: number;
  /** Writes that counted although nobody made them, or twice. */
  readonly tooMany: number;
}
