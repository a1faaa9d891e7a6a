/** The validation that every transport performs before it listens on a port. */
import { LatticeError } from "../model/error.ts";
import { isLoopbackHost } from "./loopback.ts";

export const hostDefault = "127.0.0.1";
/** The flag and the option that choose a node's own port. */
export const portOption = "--port, listen.port";
const portMax = 65_535;

/**
 * Checks that a listening host is loopback.
 * @throws `permission_denied` for any address that other machines can reach
 */
export function checkHost(host: string): void {
  if (isLoopbackHost(host)) return;
  throw new LatticeError(
    "permission_denied",
    `refusing to listen on ${host}: connections would be neither encrypted nor authenticated. Give ` +
      "all nodes one secret (export LATTICEWORK_SECRET=$(openssl rand -base64 32), or the option " +
      "secret), listen on 127.0.0.1, or set insecure: true if the network keeps strangers out",
  );
}

/** Checks that a port is an integer from 0 to 65,535. @throws `invalid_argument` */
export function checkPort(port: number): void {
  if (Number.isInteger(port) && port >= 0 && port <= portMax) return;
  throw new LatticeError("invalid_argument", `port ${port}: use 0 (any free port) to ${portMax}`);
}

export function portInUse(
  host: string,
  port: number,
  cause?: unknown,
  option = portOption,
): LatticeError {
  return new LatticeError(
    "failed_precondition",
    `port ${port} on ${host} is in use: choose another one (${option}), or stop ` +
      "the other process",
    { cause },
  );
}
