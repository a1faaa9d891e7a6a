/** The names in compiled code: which ones it takes from outside, and which ones esbuild has changed. */
import { attempt } from "./esbuild-options.ts";
import { esbuild } from "./load-esbuild.ts";

/** Finds the name of a class or a function, which may be that of its variable. */
const declaration =
  /\b(?:class|function\*?)\s+([\p{ID_Continue}$]+)|(?<![\p{ID_Continue}$.])([\p{ID_Continue}$]+) = (?=class\b|function\b|async\b|\(.*(?:\) =>|[[{(]$))/gmu;

/** Those of `names` that JavaScript uses without declaring them. Strings and comments do not count. */
export function freeNames(code: string, names: readonly string[]): readonly string[] {
  const suspects = names.filter((name) => code.includes(name));
  if (suspects.length === 0) return [];
  const define = Object.fromEntries(suspects.map((name, at) => [name, `$free$${at}$`]));
  const marked = attempt(() => esbuild().transformSync(code, { define, logLevel: "silent" }));
  return suspects.filter((name) => "code" in marked && marked.code.includes(define[name]!));
}

/**
 * Whether esbuild may have renamed a class or a function. It does so if the name shadows another, and
 * if it must declare a class twice. Programs store such names, and ORMs name tables after them.
 */
export function hasRenamed(source: string, code: string): boolean {
  const declared = new Set(declaredIn(source));
  const isNew = (name: string): boolean => /^_(?!_)|^(?!__).*\d$/.test(name) && !declared.has(name);
  return declaredIn(code).some(isNew) || /\w_default = class\b|\bclass \w+_default\b/.test(code);
}

/**
 * Writes out the helper of esbuild's `keepNames` wherever it is called, so that a function still works
 * if its text is sent to a worker or a browser.
 */
export function withoutNameHelper(source: string, code: string): string {
  const helper = /^var (__name\d*) = \(/m.exec(code)?.[1];
  if (helper === undefined || source.includes(`${helper}(`)) return code;
  const inline = '((named, value) => Object.defineProperty(named, "name", { value }))';
  // A name of the same length stands in for that text, which keeps the source map right.
  const standIn = "$".repeat(inline.length);
  const undeclared = code.replace(`var ${helper} =`, `var ${helper.toUpperCase()} =`);
  const options = {
    define: { [helper]: standIn },
    charset: "utf8",
    sourcemap: "inline",
    sourcesContent: false,
    logLevel: "silent",
  } as const;
  return esbuild().transformSync(undeclared, options).code.replaceAll(standIn, inline);
}

function declaredIn(code: string): readonly string[] {
  return [...code.matchAll(declaration)].map(([, name, variable]) => (name ?? variable)!);
}
