/**
 * Makes stack traces of deployed code name the user's files: `deployed-1a2b3c4d/prices.ts:4:10`.
 * Node.js applies source maps only to modules and to `eval`, and would never free them.
 */
import { SourceMap, type SourceMapPayload } from "node:module";
import type { Bundle } from "./releases.ts";

/** Returns a bundle's source map, parsing it on first use. */
export type LazyMap = () => SourceMap | undefined;

const mapComment = "\n//# sourceMappingURL=data:application/json;base64,";
const maps = new Map<string, WeakRef<LazyMap>>();
let isInstalled = false;

/** The name that a bundle has in stack traces. */
export function traceNameOf({ sha256 }: Bundle): string {
  return `deployed-${sha256.slice(0, 8)}`;
}

/**
 * Returns the name (`deployed-<hash>`) of the innermost bundle in an error's stack trace, if any.
 */
export function traceNameIn(error: unknown): string | undefined {
  return /deployed-[\da-f]{8}/.exec(deployedFrameOf(error) ?? "")?.[0];
}

/** The innermost line of an error's stack that is in deployed code. */
export function deployedFrameOf(error: unknown): string | undefined {
  const { stack } = Object(error) as Partial<Error>;
  return /^ +(at .*deployed-[\da-f]{8}[./].*)$/m.exec(String(stack))?.[1];
}

/**
 * Applies a bundle's inline source map to stack traces, for as long as the caller holds a reference
 * to the returned value.
 */
export function mapStackTraces(bundle: Bundle, text: string): LazyMap | undefined {
  const start = text.lastIndexOf(mapComment);
  if (start < 0) return undefined;
  if (!isInstalled) install();
  for (const [name, map] of maps) if (map.deref() === undefined) maps.delete(name);
  const name = traceNameOf(bundle);
  const map = maps.get(name)?.deref() ?? lazyMap(text.slice(start + mapComment.length));
  maps.set(name, new WeakRef(map));
  return map;
}

function lazyMap(base64: string): LazyMap {
  let map: SourceMap | undefined;
  return () => {
    try {
      map ??= new SourceMap(
        JSON.parse(Buffer.from(base64, "base64").toString()) as SourceMapPayload,
      );
    } catch {
      // A damaged map leaves the trace as it is.
    }
    return map;
  };
}

function install(): void {
  isInstalled = true;
  // A library may have removed the default of Node.js.
  const { prepareStackTrace: format = plainTrace } = Error as Partial<ErrorConstructor>;
  Error.prepareStackTrace = (error, frames) => {
    const stack: unknown = format(error, frames);
    if (typeof stack !== "string") return stack;
    return stack.replace(/(deployed-[\da-f]{8})\.js:(\d+):(\d+)/g, originalPlace);
  };
}

function plainTrace(error: Error, frames: readonly unknown[]): string {
  return [Error.prototype.toString.call(error), ...frames].join("\n    at ");
}

function originalPlace(place: string, name: string, line: string, column: string): string {
  const map = maps.get(name)?.deref()?.();
  const entry = map?.findEntry(Number(line) - 1, Number(column) - 1);
  if (entry === undefined || !("originalSource" in entry)) return place;
  // Code that the bundler has added is mapped to no source.
  if (!Number.isInteger(entry.originalLine)) return place;
  return `${name}/${entry.originalSource}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}
