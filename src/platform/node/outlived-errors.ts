/**
 * Keeps the process alive when code meets the end of a request that its node has given up. Anybody can bring
 * that about, by leaving at the wrong moment, and no work is left half done. Other uncaught errors go their usual way.
 */
import process from "node:process";
import { isError } from "../../model/any-realm.ts";
import { noop } from "../../model/empty.ts";

const outlived = new WeakSet<object>();
let report: (error: Error) => void = noop;
let outlivesLateWrites = false;
let isCapturing = false;

/** Returns the error with which a request, or a part of it, ends. It will not end the process if nobody catches it. */
export function outlive<E extends Error>(error: E): E {
  capture();
  outlived.add(error);
  return error;
}

/** Whether an error was passed to `outlive`, or was caused by one that was. */
export function isOutlived(error: unknown): boolean {
  return outlived.has(error as object) || (isError(error) && outlived.has(error.cause as object));
}

/** Lets the process outlive writes to closed web streams. Their errors do not say which stream they mean. */
export function outliveLateWrites(): void {
  capture();
  outlivesLateWrites = true;
}

/** Sets who is told of the uncaught errors that the process outlives. */
export function reportOutlived(to: (error: Error) => void): void {
  report = to;
}

function capture(): void {
  if (isCapturing) return;
  isCapturing = true;
  // Node.js takes a callback for a sign that no report is wanted.
  const { reportOnUncaughtException } = process.report;
  process.addUncaughtExceptionCaptureCallback((error: unknown) => {
    if (!isOutlived(error) && !(outlivesLateWrites && isOfClosedStream(error))) return false;
    report(error as Error);
    return true;
  });
  process.report.reportOnUncaughtException = reportOnUncaughtException;
}

/** Node.js gives every misuse of a stream the same code, so only the message tells that a stream was closed. */
function isOfClosedStream(error: unknown): error is Error {
  if (!isError(error) || (error as NodeJS.ErrnoException).code !== "ERR_INVALID_STATE")
    return false;
  return /(Controller|Stream) (is (already )?closed|has been terminated)$|Unable to enqueue$/.test(
    error.message,
  );
}
