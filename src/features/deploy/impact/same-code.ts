/**
 * Guesses whether two texts are the same function. A start file and its bundle spell it
 * differently, so this ignores what esbuild rewrites. A wrong guess only adds or omits a warning.
 */
export function isSameCode(one: string, other: string): boolean {
  return outlineOf(one) === outlineOf(other);
}

/** Matches a comment, a quoted text, a number, a name or an operator, but no bracket or comma. */
const tokenPattern =
  /\/\/.*|\/\*[^]*?\*\/|(["'])(?:\\.|[^\\\n])*?\1|\.{3}|\.?\d(?:e[+-]|[\w.])*|\.?[\w$]+|[^\s(){},;]/g;
const escapePattern = /\\(?:x([\dA-F]{2})|u([\dA-F]{4})|u\{([\dA-F]{1,5})\})/gi;

function outlineOf(source: string): string {
  const text = source
    .replace(escapePattern, (_, byte?: string, unit?: string, point?: string) =>
      String.fromCodePoint(parseInt((byte ?? unit ?? point)!, 16)),
    )
    .replaceAll("void 0", "undefined")
    // An imported name may have become a property.
    .replace(/(?:\(0, )?(?:\$imported|\bimport_\w+)\./g, " ");
  const outline: string[] = [];
  for (const token of text.match(tokenPattern) ?? []) {
    if (/^\/[/*]|^__name\d*$/.test(token)) continue;
    const word = wordOf(token);
    // To keep the name of an inner function, esbuild repeats it as a text.
    if (word.startsWith('"') && outline.includes(word.slice(1))) continue;
    // It also shortens `{ name: name }`.
    if (outline.at(-1) === ":" && outline.at(-2) === word) outline.pop();
    else outline.push(word);
  }
  return outline.join(" ");
}

function wordOf(token: string): string {
  if (/^["']/.test(token)) return `"${token.slice(1, -1).replace(/\\(["'])/g, "$1")}`;
  if (/^\.?\d/.test(token)) return String(Number(token.replace(/_|n$/g, "")));
  // Variables whose names clash in a bundle are numbered.
  return token.startsWith(".") ? token : token.replace(/\d+$/, "");
}
