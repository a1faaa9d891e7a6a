/** Finds the lines of an import whose key an earlier line has too. No single node sees all lines. */

/** This bounds memory. Beyond it, nodes still keep the first or the newer of two lines. */
const rememberedMax = 2_000_000;

export class RepeatedKeys {
  readonly #firstLines = new Map<string, number>();

  /** Returns the number of the first line with this entry's key, if there is an earlier one. */
  note(number: number, entry: Readonly<Record<string, unknown>>): number | undefined {
    if (typeof entry["key"] !== "string") return undefined;
    const name = `${String(entry["function"])}/${entry["key"]}`;
    const firstLine = this.#firstLines.get(name);
    if (firstLine !== undefined) return firstLine;
    if (this.#firstLines.size < rememberedMax) this.#firstLines.set(name, number);
    return undefined;
  }
}
