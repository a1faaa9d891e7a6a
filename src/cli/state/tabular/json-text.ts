/** Takes JSON apart as text. Parsing it would round long numbers, and drop one of two equal names. */

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the texts of a valid array's items, or of a valid object's names and values in turn. */
export function partsOf(json: string): readonly string[] {
  const parts: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: sign, index } of signsIn(json)) {
    if (depth === 1 && ",:]}".includes(sign)) parts.push(json.slice(start, index).trim());
    depth += depthChangeOf(sign);
    if (depth === 1 && !"]}".includes(sign)) start = index + 1;
  }
  return parts.filter((part) => part !== "");
}

/** Returns how many more objects a line opens than it closes. */
export function openedCountIn(line: string): number {
  let count = 0;
  for (const [sign] of signsIn(line)) if ("{}".includes(sign)) count += depthChangeOf(sign);
  return count;
}

/** Whether a line has an odd number of quotes. Valid JSON never breaks a line within a string. */
export function endsInString(line: string): boolean {
  return line.replaceAll(/\\.|[^"\\]+/g, "").length % 2 === 1;
}

function depthChangeOf(sign: string): number {
  return Number("[{".includes(sign)) - Number("]}".includes(sign));
}

/** Yields the brackets, commas and colons outside of strings. */
function* signsIn(text: string): Generator<RegExpExecArray> {
  // Quotes are tracked by hand: a pattern for a whole string overflows the stack on long texts.
  let isInString = false;
  for (const match of text.matchAll(/\\.|["[\]{},:]/g)) {
    if (match[0] === '"') isInString = !isInString;
    else if (!isInString && match[0].length === 1) yield match;
  }
}
