/** What `power-cut` writes down for its judge besides the calls, and what it answers. */

export interface DeedStory {
  readonly addresses: readonly string[];
  /** Each was written once before the load began, durable. */
  readonly entities: number;
}

export interface DeedJudgement {
  readonly counts: Readonly<Record<string, number>>;
  /** All must be zero. */
  readonly faults: Readonly<Record<string, number>>;
  /** Names of the first calls that something is wrong with, by what it is. */
  readonly examples: Readonly<Record<string, readonly string[]>>;
}
