/**
 * Node's real scheduling functions, which work even if a test runner has faked or removed the
 * globals.
 */
export { nextTick } from "node:process";
export { clearTimeout, setImmediate, setTimeout } from "node:timers";
