/**
 * Detects link-local addresses, which are valid on one network segment only. Nodes never dial them:
 * such an address is not reachable by all nodes, and may belong to a service that hands out the
 * machine's credentials.
 */

/**
 * Whether `host` is in 169.254.0.0/16 or fe80::/10.
 * @param host an IP address, with or without brackets; host names are not resolved
 */
export function isLinkLocal(host: string): boolean {
  const address = host.toLowerCase().replace(/^\[|\]$/g, "");
  if (address.startsWith("169.254.")) return true;
  // fe80::/10, and the IPv4 ones written as IPv6 (RFC 4291, 2.5.5.2).
  return /^fe[89ab][0-9a-f]:/.test(address) || /^::ffff:(?:169\.254\.|a9fe:)/.test(address);
}
