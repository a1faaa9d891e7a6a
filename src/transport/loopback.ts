/**
 * Recognizes names that mean this machine only.
 *
 * A page of any website can make a browser send requests to 127.0.0.1, and a name that the attacker
 * owns can point there (DNS rebinding). So a node that serves this machine only must check the Host
 * and Origin headers, and compare whole names: `127.0.0.1.evil.example` starts like a loopback
 * address, and `127.1`, `0x7f.1` or `::ffff:127.0.0.1` are alternative spellings that no client of
 * ours uses.
 */

const loopbackNames: ReadonlySet<string> = new Set(["127.0.0.1", "localhost", "::1"]);
/** Matches a Host header: `name`, `name:port`, `[v6]` or `[v6]:port`. */
const hostPattern = /^(?:\[([0-9a-f:]+)\]|([^:[\]/?#@\s]+))(?::\d{1,5})?$/;

/** Whether a host is 127.0.0.1, localhost or ::1 (with or without brackets). */
export function isLoopbackHost(host: string): boolean {
  const name = host.toLowerCase();
  return loopbackNames.has(name) || name === "[::1]";
}

/** Whether a socket's IP address is loopback: ::1, or any address in 127.0.0.0/8. */
export function isLoopbackAddress(address: string): boolean {
  return /^(::ffff:)?127\.|^::1$/.test(address);
}

/** Whether a Host header is a loopback name, with an optional port. */
export function isLoopbackHostHeader(header: string | undefined): boolean {
  const match = hostPattern.exec(header?.toLowerCase() ?? "");
  const name = match?.[1] ?? match?.[2];
  return name !== undefined && loopbackNames.has(name);
}

/** Whether an Origin header names a page served from a loopback host. */
export function isLoopbackOrigin(origin: string): boolean {
  const match = /^https?:\/\/([^/]+)$/.exec(origin.toLowerCase());
  return match !== null && isLoopbackHostHeader(match[1]);
}
