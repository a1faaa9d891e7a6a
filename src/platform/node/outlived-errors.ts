/**
 * Keeps the process alive when code meets the end of a request that its node has given up. Anybody can bring
 * that about, by leaving at the wrong moment, and no work is left half done. Other uncaught errors go their usual way.
 */
import process from "node:process";
import { isError } from "../../model/any-realm.ts";

const outlived = new WeakSet<object>();
/** Is told of each write to a closed stream, once a node has cancelled one. */
let onLateWrite: ((error: Error) => void) | undefined;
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
export function outliveLateWrites(report: (error: Error) => void): void {
  capture();
  onLateWrite = report;
}

function capture(): void {
  if (isCapturing) return;
  isCapturing = true;
  // Node.js takes a callback for a sign that no report is wanted.
  const { reportOnUncaughtException } = process.report;
  process.addUncaughtExceptionCaptureCallback((error: unknown) => {
    if (isOutlived(error)) return true;
    if (onLateWrite === undefined || !isOfClosedStream(error)) return false;
    onLateWrite(error);
    return true;
  });
  process.report.reportOnUncaughtException = reportOnUncaughtException;
}

function isOfClosedStream(error: unknown): error is Error {
  if (!isError(error) || error.name !== "TypeError") return false;
  return (error as NodeJS.ErrnoException).code === "ERR_INVALID_STATE";
}
