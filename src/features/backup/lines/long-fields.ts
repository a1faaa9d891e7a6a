/**
 * Finds the long arrays and objects two levels down in JSON, such as `rows.messages`, and cuts them
 * into slices that can be parsed one by one. It only follows strings and brackets: `JSON.parse` still
 * sees every other character, and rejects what is malformed.
 */
import { decodeUtf8 } from "../../../codec/utf8.ts";
import { LatticeError } from "../../../model/error.ts";
import { parsedJson } from "./state-lines.ts";

export interface LongField {
  readonly parent: string;
  readonly name: string;
  /** The positions of the opening bracket, of the commas between slices, and of the closing one. */
  readonly cuts: readonly number[];
}

/** The number of open brackets around the items of a field. */
const itemDepth = 3;
const quote = 0x22;
const backslash = 0x5c;

export class LongFields {
  readonly found: LongField[] = [];
  readonly #json: Uint8Array;
  readonly #sliceLength: number;
  #at = 0;
  #depth = 0;
  /** The last string at each depth, in quotes. Before a bracket, that is a property's name. */
  readonly #names = ['""', '""', '""'];
  #cuts: number[] = [];

  /** @param json valid UTF-8 */
  constructor(json: Uint8Array, sliceLength: number) {
    this.#json = json;
    this.#sliceLength = sliceLength;
  }

  /**
   * Scans about one slice, and returns whether more of the text is left.
   * @throws LatticeError `invalid_argument` if the text ends inside a bracket
   */
  scanMore(): boolean {
    const { length } = this.#json;
    const end = Math.min(length, this.#at + this.#sliceLength);
    for (; this.#at < end; this.#at += 1) this.#scan(String.fromCharCode(this.#json[this.#at]!));
    if (this.#at < length) return true;
    if (this.#depth === 0) return false;
    throw malformed("it is cut short, or a bracket or quote is missing");
  }

  /** The text without the items of `fields`. */
  emptied(fields: readonly LongField[]): string {
    let text = "";
    let from = 0;
    for (const { cuts } of fields) {
      text += this.#text(from, cuts[0]! + 1);
      from = cuts.at(-1)!;
    }
    return text + this.#text(from, this.#json.length);
  }

  /** Yields the items of a field as several JSON texts, each in the field's own brackets. */
  *slicesOf({ cuts }: LongField): Generator<string> {
    const [open, close] = [cuts[0]!, cuts.at(-1)!].map((at) => this.#text(at, at + 1));
    for (let index = 1; index < cuts.length; index += 1) {
      const items = this.#text(cuts[index - 1]! + 1, cuts[index]!);
      if (items.trim() === "") throw malformed(`an item is missing at byte ${cuts[index]!}`);
      yield open! + items + close!;
    }
  }

  #text(from: number, to: number): string {
    return decodeUtf8(this.#json, from, Math.min(to, this.#json.length));
  }

  #scan(character: string): void {
    switch (character) {
      case '"':
        this.#skipString();
        break;
      case "[":
      case "{":
        this.#depth += 1;
        if (this.#depth === itemDepth) this.#cuts = [this.#at];
        break;
      case ",":
        if (this.#depth === itemDepth && this.#at - this.#cuts.at(-1)! >= this.#sliceLength)
          this.#cuts.push(this.#at);
        break;
      case "]":
      case "}":
        if (this.#depth === itemDepth && this.#cuts.length > 1) this.#addField();
        this.#depth -= 1;
        break;
      default:
    }
  }

  #skipString(): void {
    const json = this.#json;
    let end = this.#at + 1;
    while (end < json.length && json[end] !== quote) end += json[end] === backslash ? 2 : 1;
    if (this.#depth < itemDepth) this.#names[this.#depth] = this.#text(this.#at, end + 1);
    this.#at = end;
  }

  #addField(): void {
    const [, parent = "", name = ""] = this.#names.map((quoted) => parsedJson(quoted) as string);
    this.found.push({ parent, name, cuts: [...this.#cuts, this.#at] });
  }
}

function malformed(why: string): LatticeError {
  return new LatticeError("invalid_argument", `it is not valid JSON: ${why}`);
}
