/** Runs the `auth` functions of a test, which may take real time, in a simulated cluster. */
import { onRead, type ObservedContext } from "../node/bind-auth.ts";
import { clearTimeout, setTimeout } from "../platform/node/unfaked.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { ofTests, patienceMs, type AuthOption } from "../runtime/clients/access.ts";

/** The token of the test cluster's own client, which has every grant and no name. */
export const testToken = "(the test cluster's own client)";

const sliceMs = 500;

/** Wraps the `auth` of simulated nodes. It admits the test cluster's own client without asking. */
export function testAuth(auth: AuthOption, time: () => VirtualTime): AuthOption {
  return (credentials, ctx: ObservedContext) =>
    credentials.token === testToken
      ? ofTests
      : awaitOutside(time(), (passTime) =>
          auth(credentials, Object.assign(ctx, { [onRead]: passTime })),
        );
}

/**
 * Waits for work outside the simulation, such as checking a signature. Virtual time stands still, so
 * that the run stays repeatable. It catches up after each slice of real time, because the work may
 * itself be waiting for the cluster.
 * @param work gets a function that lets time pass until a read of the cluster has ended
 */
export async function awaitOutside<T>(
  time: VirtualTime,
  work: (passTime: (read: Promise<unknown>) => void) => T | Promise<T>,
): Promise<T> {
  let release = (): void => {};
  let readCount = 0;
  let isOver = false;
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
  const passTime = (read: Promise<unknown>): void => {
    const ended = (): unknown => --readCount === 0 && !isOver && hold();
    readCount += 1;
    release();
    read.then(ended, ended);
  };
  const end = (): void => {
    isOver = true;
    givenUp.cancel();
    release();
  };
  hold();
  const givenUp = time.timers.after(patienceMs, end);
  try {
    return await work(passTime);
  } finally {
    end();
  }
}
