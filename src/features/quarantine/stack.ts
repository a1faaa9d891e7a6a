/** Trims a stack trace to the frames that show where user code blocks the event loop. */
import { ownFolder } from "../../platform/own-folder.ts";

const framesMax = 10;
const frameLengthMax = 300;

/** The libraries that Latticework itself calls or loads during a turn. */
const ownLibraries =
  /node_modules[\\/](?:ws|yjs|lib0|jose|pino|piscina|redis|@redis|cluster-key-slot|@nats-io|tweetnacl|@noble)[\\/]/;

/**
 * Whether a stack has only frames of Node.js, Latticework and its dependencies. Other libraries,
 * such as Zod, count as user code.
 */
export function isOwnCode(stack: readonly string[]): boolean {
  return stack.every(
    (frame) => isOwnFrame(frame) || ownLibraries.test(frame) || !/:\d+\)?$/.test(frame),
  );
}

function isOwnFrame(frame: string): boolean {
  return /(?:^|[( ])node:/.test(frame) || (ownFolder !== undefined && frame.includes(ownFolder));
}

/** Returns a stack without the frames of Node.js and Latticework, unless there are no others. */
export function usersFrames(stack: readonly string[]): readonly string[] {
  const users = stack.filter((frame) => !isOwnFrame(frame));
  // Libraries and built-in functions are of interest if the user called them, as `RegExp.test`.
  const last = users.findLastIndex((frame) => !/node_modules|\(<anonymous>\)$/.test(frame));
  return (last < 0 ? stack : users.slice(0, last + 1))
    .slice(0, framesMax)
    .map((frame) => frame.replace(/^Object\.| \[as run\]/g, "").slice(0, frameLengthMax));
}
