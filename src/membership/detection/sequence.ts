/**
 * Generates sequence numbers for pings, so that an ack can be matched to its direct or indirect
 * probe. Starts at 1, because 0 marks a ping whose ack is not awaited.
 */
export class Sequence {
  #last = 0;

  next(): number {
    // A wrap after 2^31 pings cannot meet a ping that is still waiting.
    this.#last = this.#last >= 0x7fffffff ? 1 : this.#last + 1;
    return this.#last;
  }
}
