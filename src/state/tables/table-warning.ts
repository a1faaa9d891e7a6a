/** A read of a table that works, but probably not as its author meant. */
export interface TableWarning {
  /**
   * `bound`: a bound has another type than the row keys. `cut`: the default limit of `range` has
   * left out rows. `no-limit`: the code relies on that default, which was enough this time.
   */
  readonly type: "bound" | "cut" | "no-limit";
  /** Names the table and the cure, and quotes no data. */
  readonly text: string;
  readonly entity: string;
  /** The handler or query that has read. An `index` and the rules of documents have none. */
  readonly handler: string | undefined;
}
