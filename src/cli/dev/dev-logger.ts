/**
 * Formats the log of a `dev` node as text, marked with the node's port. Lines from `ctx.log` are
 * shown from `info` up, even if the node's own level is higher.
 */
import type { Logger, LogLevel } from "../../platform/platform.ts";
import { logText, pairsOf } from "./log-text.ts";

type Fields = Readonly<Record<string, unknown>>;

const levels: readonly (LogLevel | "silent")[] = ["debug", "info", "warn", "error", "silent"];
/** The prefix of a log line: the node's port, followed by the running call, if any. */
type Source = readonly string[];

/**
 * Creates the logger of a `dev` node, which writes human-readable lines to standard error.
 * @param settings may be changed while the node runs
 * @param advise takes the warnings about the user's code, which every node would repeat
 */
export function devLogger(
  settings: { readonly level: LogLevel | "silent" },
  source: Source,
  advise?: (advice: string) => void,
): Logger {
  const write = (of: LogLevel) => {
    return (message: string, fields: Fields = {}): void => {
      if (levels.indexOf(of) < levels.indexOf(settings.level)) return;
      if (advise !== undefined && fields["advice"] === true) advise(message);
      else process.stderr.write(`${logText([...source, of, message], fields)}\n`);
    };
  };
  return {
    get level() {
      return settings.level;
    },
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (fields) =>
      devLogger({ level: lower(settings.level, "info") }, [...source, ranBy(fields)]),
  };
}

function lower(a: LogLevel | "silent", b: LogLevel): LogLevel | "silent" {
  return a === "silent" || levels.indexOf(a) < levels.indexOf(b) ? a : b;
}

/** Names the call, task or step that a log line belongs to, such as `cart/alice add`. */
function ranBy(fields: Fields): string {
  const { function: name, key, operation, task } = fields;
  if (typeof name !== "string") return pairsOf(Object.entries(fields)).join("  ");
  return `${name}/${String(key)} ${String(operation ?? task)}`;
}
