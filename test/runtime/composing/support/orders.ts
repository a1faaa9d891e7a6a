/** The orders of a test, and what their handlers report about themselves from outside the cluster. */

/** The places at which a handler can be held up. Every cell has orders for each. */
export const places = ["within the charge", "between the calls", "after the calls"] as const;
export type Place = (typeof places)[number];

/** The work of one handler. Its key names a worker, an account, a ledger and a receipt. */
export interface Order {
  readonly key: string;
  /** The key of the shop that the orders of the cell keep busy. One that is held up with its lock has its own. */
  readonly shop: string;
  /** Whether the handler passes `ctx.now()` and `ctx.random()` to the keys that it calls. */
  readonly isStamped: boolean;
  readonly place: Place;
  /** The version of the code in each run of the handler. */
  readonly runs: number[];
  /** How many runs had begun when the handler first reached its place. */
  runCountAtPlace?: number;
}

export class Orders {
  readonly byKey = new Map<string, Order>();
  /** The log of the broker that the source reads. Each message is the key of an order. */
  readonly messages: string[] = [];
  /** Whether the handlers that are held up may go on. */
  isReleased = false;

  get(key: string): Order {
    return this.byKey.get(key)!;
  }

  get haveAllArrived(): boolean {
    return [...this.byKey.values()].every(({ runCountAtPlace }) => runCountAtPlace !== undefined);
  }
}
