/** Places, amends and checks orders, and keeps its own record of what each must hold. */
import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { connect, type Client } from "latticework/client";
import { targets } from "../../targets.ts";
import type { Functions } from "./functions.ts";

const callerCount = 96;

function orderOf(client: Client<Functions>, index: number) {
  return client.get("order", `o${index}`).with({ timeoutMs: 30_000 });
}

export class Orders {
  readonly #nodes: readonly string[];
  readonly #expected: { readonly crc: number; changes: number }[] = [];

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  get changeCount(): number {
    return this.#expected.reduce((sum, { changes }) => sum + changes, 0);
  }

  /** Places new orders until there are `count`. */
  placeUpTo(count: number): Promise<void> {
    return this.#each({ from: this.#expected.length, to: count }, (order, index) => {
      const text = randomBytes(0.75 * targets.coldKeys.keyBytes).toString("base64");
      this.#expected[index] = { crc: crc32(text), changes: 1 };
      return order.place(text);
    });
  }

  /** Changes every `step`th order. */
  amend(step: number): Promise<void> {
    return this.#each({ step }, (order, index) => {
      this.#expected[index]!.changes += 1;
      return order.amend();
    });
  }

  /** Reads every `step`th order. */
  async check(step: number): Promise<{ wrongCount: number; changeCount: number }> {
    const found = { wrongCount: 0, changeCount: 0 };
    await this.#each({ step }, async (order, index) => {
      const { crc, changes } = await order.check();
      const expected = this.#expected[index]!;
      if (crc !== expected.crc || changes !== expected.changes) found.wrongCount += 1;
      found.changeCount += changes;
    });
    return found;
  }

  async #each(
    { from = 0, to = this.#expected.length, step = 1 },
    call: (order: ReturnType<typeof orderOf>, index: number) => Promise<unknown>,
  ): Promise<void> {
    await using client = await connect<Functions>({ nodes: this.#nodes });
    let index = from - step;
    const work = async (): Promise<void> => {
      while ((index += step) < to) await call(orderOf(client, index), index);
    };
    await Promise.all(Array.from({ length: callerCount }, work));
  }
}
