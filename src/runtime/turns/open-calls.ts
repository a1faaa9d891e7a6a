/** The calls and searches that one turn has made, as far as aborting it and judging its end depend on them. */
import { isCutShort, LatticeError } from "../../model/error.ts";
import type { Ask } from "./ports.ts";

/** A call to another entity that has not been answered yet. */
export interface OpenAsk {
  call: Ask | undefined;
  /** The index of this call in its turn's list of unanswered calls. */
  place: number;
}

export class OpenCalls {
  /** How many calls the turn has made. */
  madeCount = 0;
  /** How many calls and searches have an outcome that the handler has not been given yet. */
  awaitedCount = 0;
  /** How many calls of handlers may have taken effect on their own, as those of a function without state do. */
  changingCount = 0;
  /** The error of a call or search that was interrupted, so that another run may differ. */
  missedRead: LatticeError | undefined = undefined;
  /** The error of a turn that has made too many calls. Its further calls throw it at once. */
  excess: LatticeError | undefined = undefined;
  readonly #asks: OpenAsk[] = [];

  get isAsking(): boolean {
    return this.#asks.length > 0;
  }

  /** Registers a call. Set `call` on the result, so that aborting the turn cancels it. */
  begin(): OpenAsk {
    const ask: OpenAsk = { call: undefined, place: this.#asks.length };
    this.#asks.push(ask);
    return ask;
  }

  end(ask: OpenAsk): void {
    const asks = this.#asks;
    if (asks[ask.place] !== ask) return;
    const last = asks.pop()!;
    if (last === ask) return;
    last.place = ask.place;
    asks[ask.place] = last;
  }

  cancelAll(reason: LatticeError): void {
    for (const { call } of [...this.#asks]) call?.cancel(reason);
  }

  /** Whether none of the calls that take effect on their own has done so yet. */
  async haveNoEffect(): Promise<boolean> {
    if (this.changingCount === 0) return true;
    const changing = this.#asks.filter(({ call }) => call?.isQuery === false);
    if (changing.length !== this.changingCount) return false;
    const answers = await Promise.all(changing.map(async ({ call }) => call!.hasNoEffect?.()));
    return answers.every(Boolean);
  }

  noteFailure(error: unknown): void {
    if (!(error instanceof LatticeError) || !(isCutShort(error) || error.indeterminate)) return;
    if (this.missedRead === undefined || this.missedRead.code === "cancelled")
      this.missedRead = error;
  }
}
