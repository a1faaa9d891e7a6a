/** Finds the lines of an import whose key an earlier line has too. No single node sees all lines. */
import type { Line } from "./write-lines.ts";

/** These bound memory and time. Beyond them, nodes still keep the first or the newer of two lines. */
const rememberedMax = 2_000_000;
const lineLengthMax = 16 * 1024 * 1024;

export interface Repetition {
  readonly firstLine: number;
  /** Whether the repeating line says when it changed, by which the nodes decide between the two. */
  readonly isDated: boolean;
}

export class RepeatedKeys {
  readonly #firstLines = new Map<string, number>();

  note({ number, text }: Line): Repetition | undefined {
    const entry = text.length > lineLengthMax ? {} : parsed(text);
    if (typeof entry["key"] !== "string") return undefined;
    const name = `${String(entry["function"])}/${entry["key"]}`;
    const firstLine = this.#firstLines.get(name);
    if (firstLine !== undefined)
      return { firstLine, isDated: Boolean(entry["changedAt"] ?? entry["image"]) };
    if (this.#firstLines.size < rememberedMax) this.#firstLines.set(name, number);
    return undefined;
  }
}

function parsed(text: string): Readonly<Record<string, unknown>> {
  try {
    return (JSON.parse(text) ?? {}) as Record<string, unknown>;
  } catch {
    // The node says what is wrong with it.
    return {};
  }
}
