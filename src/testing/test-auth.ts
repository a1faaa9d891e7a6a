/** Runs the `auth` functions of a test, which may take real time, in a simulated cluster. */
import { clearTimeout, setTimeout } from "../platform/node/unfaked.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { ofTests, patienceMs, type AuthOption } from "../runtime/clients/access.ts";

/** The token of the test cluster's own client, which has every grant and no name. */
export const testToken = "(the test cluster's own client)";

const sliceMs = 500;

/** Wraps the `auth` of simulated nodes. It admits the test cluster's own client without asking. */
export function testAuth(auth: AuthOption, time: () => VirtualTime): AuthOption {
  return (credentials) =>
    credentials.token === testToken ? ofTests : awaitOutside(time(), auth(credentials));
}

/**
 * Waits for work outside the simulation, such as checking a signature. Virtual time stands still, so
 * that the run stays repeatable. It catches up after each slice of real time, because the work may
 * itself be waiting for the cluster.
 */
export async function awaitOutside<T>(time: VirtualTime, work: T | Promise<T>): Promise<T> {
  let release = (): void => {};
  const hold = (): void => {
    const slice = new Promise<void>((resume) => {
      const real = setTimeout(resume, sliceMs);
      const next = time.timers.after(sliceMs, hold);
      release = () => {
        clearTimeout(real);
        next.cancel();
        resume();
      };
    });
    void time.standStill(slice);
  };
  hold();
  const givenUp = time.timers.after(patienceMs, () => release());
  try {
    return await work;
  } finally {
    givenUp.cancel();
    release();
  }
}
