/** A text as editors and shells save it. */

export const utf16le = (text: string): Buffer => Buffer.from(text, "utf16le");
export const utf16be = (text: string): Buffer => utf16le(text).swap16();

/** Returns the text in UTF-8, and in each encoding that has a byte-order mark. */
export function savedForms(text: string): readonly Buffer[] {
  const marked = `\uFEFF${text}`;
  return [Buffer.from(text), Buffer.from(marked), utf16le(marked), utf16be(marked)];
}
