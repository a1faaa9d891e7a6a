/** Describes why a command failed: a message, advice, and an exit code for scripts. */
import { LatticeError, type ErrorCode } from "latticework";
import { printable } from "../views/wording.ts";
import { tokenFromEnvironment } from "./credentials.ts";
import { exitCodes, type ExitCode } from "./exit-codes.ts";
import type { Terminal } from "./terminal.ts";
import { UsageError } from "./usage-error.ts";

const exitByCode: Partial<Record<ErrorCode, ExitCode>> = {
  unavailable: exitCodes.unreachable,
  unauthenticated: exitCodes.denied,
  permission_denied: exitCodes.denied,
};

/** Whether the cluster requires authentication and no token was given. */
export function isUnknown(error: unknown): boolean {
  return error instanceof LatticeError && isOfLogin(error) && tokenFromEnvironment() === undefined;
}

/** A starting node that another has refused names that `peer`. It needs the secret, and no token. */
function isOfLogin({ code, data }: LatticeError): boolean {
  return code === "unauthenticated" && !Object.hasOwn(Object(data) as object, "peer");
}

/** Whether the cluster, and not a handler, has refused the token or a guest who has none. */
function isOfToken(error: LatticeError): boolean {
  const isGuest = error.code === "permission_denied" && tokenFromEnvironment() === undefined;
  return error.function === undefined && (isGuest || isOfLogin(error));
}

export function reportFailure(error: unknown, terminal: Terminal): ExitCode {
  if (error instanceof UsageError) {
    terminal.error("usage", error.message);
    if (error.next !== undefined) terminal.next(error.next);
    return exitCodes.usage;
  }
  if (error instanceof LatticeError) {
    terminal.error(error.code, error.message);
    if (!terminal.isJson) listIssues(error, terminal);
    if (isUnknown(error) || (isOfToken(error) && !terminal.isJson))
      terminal.comment("Set LATTICEWORK_TOKEN to a token that the cluster accepts.");
    terminal.next(["explain", error.code]);
    return exitByCode[error.code] ?? exitCodes.failed;
  }
  const { stack, message } = error instanceof Error ? error : new Error(String(error));
  terminal.error("internal", terminal.isJson ? message : (stack ?? message));
  return exitCodes.failed;
}

function listIssues({ issues = [] }: LatticeError, terminal: Terminal): void {
  // The error's message names the first issue.
  if (issues.length < 2) return;
  for (const { path, message } of issues)
    terminal.comment(printable(`  ${["input", ...path].join(".")}: ${message}`));
}
