/** Removes from a text the differences that searches ignore, such as case and accents. */
import { ignored, punctuation, spaces, stable } from "./characters.ts";

/** The punctuation of a folded text, as the inside of a `[…]`. All but the hyphen occur in numbers. */
export const marks = ".,:/\\-";

/** Runs are bounded, because normalizing takes quadratic time on a pile of accents. */
const stableRun = new RegExp(`[${stable}]{1,256}`, "gu");
const ignorable = new RegExp(`[${ignored}]`, "gu");
const space = new RegExp(`[${spaces}]`, "gu");
const otherSign = new RegExp(`(?![${marks}])[${punctuation}]`, "gu");
const respellSigns = replacer("٫=. ·=. ⁄=/");
/** Apostrophes that would count as letters or spaces, and symbols that would become whole words. */
const disguisedSign = /[´ʹ-ʿ℠™\u3300-\u3357\ufdfa\ufdfb]/g;
const fraction = /[¼-¾⅐-⅞]/g;
const arabicDigit = /[٠-٩۰-۹]/g;
const katakana = /[ァ-ヶ]/g;
const katakanaToHiragana = -0x60;

/** Letters that Unicode does not decompose, and the Korean vowels that take two keystrokes. */
const respell = replacer(`
  ß=ss æ=ae œ=oe þ=th ø=o ł=l đ=d ð=d ħ=h ŧ=t ı=i ə=e ς=σ ґ=г ی=ي ى=ي ک=ك ٱ=ا
  ㅘ=ㅗㅏ ㅙ=ㅗㅐ ㅚ=ㅗㅣ ㅝ=ㅜㅓ ㅞ=ㅜㅔ ㅟ=ㅜㅣ ㅢ=ㅡㅣ
`);

/**
 * Spells the consonants that end a Korean syllable like those that begin one, because a keyboard
 * shows 갓 on the way to 가수.
 */
export const asKeystrokes = replacer(`
  ᆨ=ㄱ ᆩ=ㄲ ᆪ=ㄱㅅ ᆫ=ㄴ ᆬ=ㄴㅈ ᆭ=ㄴㅎ ᆮ=ㄷ ᆯ=ㄹ ᆰ=ㄹㄱ ᆱ=ㄹㅁ ᆲ=ㄹㅂ ᆳ=ㄹㅅ ᆴ=ㄹㅌ ᆵ=ㄹㅍ
  ᆶ=ㄹㅎ ᆷ=ㅁ ᆸ=ㅂ ᆹ=ㅂㅅ ᆺ=ㅅ ᆻ=ㅆ ᆼ=ㅇ ᆽ=ㅈ ᆾ=ㅊ ᆿ=ㅋ ᇀ=ㅌ ᇁ=ㅍ ᇂ=ㅎ
`);

/** Returns a text in plain lowercase letters, with " " for any space and "-" for any sign but `marks`. */
export function fold(text: string): string {
  const decomposed = text
    .replace(space, " ")
    .replace(disguisedSign, "-")
    .replace(fraction, " $&")
    .replace(stableRun, (run) => run.normalize("NFKD").toLowerCase())
    .replace(ignorable, "");
  const plain = respellSigns(decomposed)
    .replace(otherSign, "-")
    .replace(arabicDigit, (digit) => String(digit.charCodeAt(0) % 16))
    .replace(katakana, (kana) => String.fromCharCode(kana.charCodeAt(0) + katakanaToHiragana));
  return respell(plain);
}

/**
 * Returns a text with each letter in lower case, as PostgreSQL's `ILIKE` compares it. `toLowerCase`
 * alone would add a dot to "İ", and choose between the two small sigmas by where the text ends.
 */
export function withoutCase(text: string): string {
  return text.replaceAll("İ", "i").toLowerCase().replaceAll("ς", "σ");
}

/** @param table entries of the form `letter=replacement`, separated by white space */
function replacer(table: string): (text: string) => string {
  const entries = table.normalize("NFKD").trim().split(/\s+/);
  const replacements = new Map(entries.map((entry) => [entry.charAt(0), entry.slice(2)]));
  const letters = new RegExp(`[${[...replacements.keys()].join("")}]`, "g");
  return (text) => text.replace(letters, (letter) => replacements.get(letter)!);
}
