/** The five transactions and their mix (clauses 2.4 to 2.8 of TPC-C), the same for every system. */
import assert from "node:assert/strict";
import type { Caller } from "../../lib/subject.ts";
import { violationsOf, type Dump } from "./conditions.ts";
import { dice, lastName, loadedAt, upTo, type Line, type Scale } from "./rows.ts";

export type Place = { w: number; d: number };
export type WantedLine = Pick<Line, "i" | "w" | "quantity">;
export type NewOrder = Place & { c: number; lines: readonly WantedLine[]; at: number };
/** `who` is a customer's number or last name. */
export type OrderStatus = Place & { who: number | string };
/** The customer belongs to district `cd` of warehouse `cw`. */
export type Payment = OrderStatus & { cw: number; cd: number; amount: number; at: number };
export type Delivery = { w: number; carrier: number; at: number };
export type StockLevel = Place & { threshold: number };
export type Receipt = { customer: { c: number; balance: number } };

export interface Company {
  /** Resolves with `null` if the order was refused for an unknown item. */
  newOrder(input: NewOrder): Promise<object | null>;
  payment(input: Payment): Promise<Receipt>;
  orderStatus(input: OrderStatus): Promise<unknown>;
  delivery(input: Delivery): Promise<unknown>;
  stockLevel(input: StockLevel): Promise<unknown>;
  dump(): Promise<Dump>;
}

const sampleSize = 200;

export class Terminals implements Caller {
  readonly #company: Company;
  readonly #scale: Scale;
  readonly #dice = dice("terminals");
  /** Whether each answered order and payment was accepted, by its time. */
  readonly #answers = new Map<number, boolean>();
  /** Each transaction has its own time, which therefore identifies its rows. */
  #now = loadedAt;

  constructor(company: Company, scale: Scale) {
    this.#company = company;
    this.#scale = scale;
  }

  /** Runs the next transaction of the mix. */
  call(): Promise<unknown> {
    const { int, percent } = this.#dice;
    const [share, w, d] = [int(1, 100), int(1, this.#scale.warehouses), int(1, 10)];
    if (share <= 45) return this.#order(w, d);
    if (share <= 49) return this.#company.orderStatus({ w, d, who: this.#someone() });
    if (share <= 53) return this.#company.delivery({ w, carrier: int(1, 10), at: ++this.#now });
    if (share <= 57) return this.#company.stockLevel({ w, d, threshold: int(10, 20) });
    const home = percent(15) ? { cw: this.#otherThan(w), cd: int(1, 10) } : { cw: w, cd: d };
    return this.pay({ w, d, ...home, who: this.#someone(), amount: int(100, 500_000) });
  }

  async pay(payment: Omit<Payment, "at">): Promise<Receipt> {
    const at = ++this.#now;
    const receipt = await this.#company.payment({ ...payment, at });
    this.#answers.set(at, true);
    return receipt;
  }

  async sample(): Promise<unknown[]> {
    const answers: unknown[] = [];
    while (answers.length < sampleSize) answers.push(await this.call());
    return answers;
  }

  async violations(): Promise<Record<string, number>> {
    return violationsOf(await this.#company.dump(), this.#scale, this.#answers);
  }

  async audit(): Promise<void> {
    const broken = Object.entries(await this.violations()).filter(([, count]) => count > 0);
    assert.deepEqual(broken, []);
  }

  async #order(w: number, d: number): Promise<unknown> {
    const { int, percent, skewed } = this.#dice;
    const { items, customers } = this.#scale;
    const lines = upTo(int(5, 15)).map(() => ({
      i: skewed(8_191, 1, items),
      w: percent(1) ? this.#otherThan(w) : w,
      quantity: int(1, 10),
    }));
    // PostgreSQL would deadlock without one order of locks.
    lines.sort((a, b) => a.w - b.w || a.i - b.i);
    if (percent(1)) lines.at(-1)!.i = items + 1;
    const at = ++this.#now;
    const answer = await this.#company.newOrder({
      w,
      d,
      c: skewed(1_023, 1, customers),
      lines,
      at,
    });
    this.#answers.set(at, answer !== null);
    return answer;
  }

  #someone(): number | string {
    const { percent, skewed } = this.#dice;
    const { names, customers } = this.#scale;
    return percent(60) ? lastName(skewed(255, 0, names - 1)) : skewed(1_023, 1, customers);
  }

  #otherThan(w: number): number {
    const other = this.#dice.int(1, this.#scale.warehouses - 1);
    return other < w ? other : other + 1;
  }
}
