/** The calls that every bank gets, and the check of its balances. */
import assert from "node:assert/strict";
import type { Caller } from "../../lib/subject.ts";
import { openingBalance, zipfDraw } from "../../lib/transfers.ts";

export type Operation =
  "plain call" | "uniform" | "zipf" | `zipf, ${"statements" | "procedure"} from Node.js`;

export type Transfer = (from: number, to: number, amount: number) => Promise<unknown>;

interface Bank {
  readonly operations: Partial<Record<Operation, Transfer>>;
  /** Returns all balances, by account number. */
  balances(): Promise<readonly number[]>;
}

export const accountCountOf = (smoke: boolean): number => (smoke ? 5_000 : 100_000);

export function customersOf(bank: Bank, accountCount: number): Caller {
  const expected = Array.from({ length: accountCount }, () => openingBalance);
  const uniform = (): number => Math.floor(Math.random() * accountCount);
  const zipf = zipfDraw(1.5, accountCount);

  function call(operation: Operation): Promise<unknown> {
    const draw = operation.startsWith("zipf") ? zipf : uniform;
    const [from, to] = [draw(), draw()];
    if (from === to) return call(operation);
    const amount = 1 + Math.floor(Math.random() * 100);
    // The plain call is a deposit.
    if (operation !== "plain call") expected[from]! -= amount;
    expected[to]! += amount;
    return bank.operations[operation]!(from, to, amount);
  }

  return {
    call: () => call("uniform"),
    of: (operation) => ({ call: () => call(operation as Operation) }),
    async audit() {
      const balances = await bank.balances();
      for (const [id, balance] of expected.entries())
        assert.equal(balances[id], balance, `account ${id} has ${balances[id]!}, not ${balance}`);
    },
  };
}
