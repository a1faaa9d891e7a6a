import { X509Certificate } from "node:crypto";

export interface CertificateExpiry {
  /** Whom the certificate is for, on one line, such as `CN=node-1`. */
  readonly subject: string;
  /** In milliseconds since the epoch. */
  readonly expiresAt: number;
  /** The same time as ISO text. */
  readonly expiryText: string;
}

/** Finds the certificate that expires first among all those in a PEM text. */
export function firstToExpireIn(pem: string): CertificateExpiry | undefined {
  // As for OpenSSL, a block begins at the start of a line, so one that is commented out does not count.
  // A byte-order mark may precede it, in a text that the user has read or in files that were joined.
  const blocks =
    pem.match(/(?<=^\uFEFF?)-----BEGIN [\w ]*CERTIFICATE-----.*?-----END [\w ]*-----/gms) ?? [];
  return blocks.flatMap(expiryOf).sort((a, b) => a.expiresAt - b.expiresAt)[0];
}

/** Returns nothing for a block that cannot be read. TLS alone decides whether a file is usable. */
function expiryOf(block: string): CertificateExpiry[] {
  try {
    const { subject, subjectAltName, validTo } = new X509Certificate(block);
    // A certificate may have its names only in the extension.
    const name = subject || (subjectAltName ?? "no name");
    const end = new Date(validTo);
    const expiryText = end.toISOString().replace(".000", "");
    return [{ subject: name.replaceAll("\n", ", "), expiresAt: end.getTime(), expiryText }];
  } catch {
    return [];
  }
}
