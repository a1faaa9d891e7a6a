/**
 * Node's runner follows every promise and tick with an async hook, to know which test it belongs to.
 * A simulation makes millions of them, and the hook can cost more than the simulation itself.
 */
import { createHook, type AsyncHook } from "node:async_hooks";
import { before, mock } from "node:test";

/**
 * Starts Node's runner, so it must come before any other use of `node:test`. Returns a function that
 * turns the hook off, to be called once all tests are declared. From then on a test must use
 * `t.after` and `t.test` rather than the imported functions, and an uncaught error ends the process.
 */
export function startPromiseTracking(): () => void {
  // Node has no option for this, so the hook is caught while the runner enables it.
  const enable = mock.method(Object.getPrototypeOf(createHook({})) as AsyncHook, "enable");
  before(() => undefined);
  const hooks = enable.mock.calls.map((call) => call.this as AsyncHook);
  enable.mock.restore();
  return () => {
    for (const hook of hooks) hook.disable();
    process.on("uncaughtException", crash).on("unhandledRejection", crash);
  };
}

/** The runner can no longer fail the test that caused the error, which might then wait for ever. */
function crash(error: unknown): never {
  console.error(error);
  process.exit(1);
}
