/** The cluster of one row of the table, and what a reason may do to it. */
import { createTestCluster, type TestCluster } from "latticework/testing";
import { functionsOf, type Shop } from "./functions.ts";
import { Orders } from "./orders.ts";

export interface Stage {
  readonly cluster: TestCluster<Shop>;
  readonly orders: Orders;
  readonly reason: Reason;
  /** The primary of every worker. The keys that the workers call are spread over all nodes. */
  readonly primary: string;
  readonly others: readonly string[];
  /** Lets the handlers that are held up go on. That also happens after `strike`. */
  readonly release: () => void;
  /** Makes a node leave, and restarts it with version 2 of the functions. */
  readonly update: (node: string) => Promise<void>;
}

/** A reason for handlers to run again. */
export interface Reason {
  /** What each handler must do, to show that the reason has had its effect. */
  readonly runs: "once" | "again" | "again, in version 2";
  /** Runs before any handler begins. */
  readonly prepare?: (stage: Stage) => Promise<unknown>;
  /** Runs when every handler is held up at its place. */
  readonly strike?: (stage: Stage) => unknown;
  readonly deadlineMs?: number;
  readonly hasCircles?: boolean;
  /** Whether a client's call fails, so that its caller repeats it with an idempotency key. */
  readonly callersRepeat?: boolean;
}

const operator = { id: "operator", grants: [{ may: ["call", "observe", "operate"] }] } as const;

export async function stageFor(reason: Reason): Promise<Stage> {
  const orders = new Orders();
  const setting = { deadlineMs: 120_000, hasCircles: false, ...reason };
  const functions = functionsOf(orders, setting);
  const cluster = await createTestCluster({ functions, partitions: 4, auth: () => operator });
  const primary = cluster.primaryOf("worker", "any");
  return {
    cluster,
    orders,
    reason,
    primary,
    others: cluster.nodes.map(({ id }) => id).filter((id) => id !== primary),
    release: () => void (orders.isReleased = true),
    async update(node) {
      await cluster.leave(node);
      await cluster.restart(node, { functions: functionsOf(orders, setting, 2) });
    },
  };
}
