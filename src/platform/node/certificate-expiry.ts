import { X509Certificate } from "node:crypto";

/** The longest notice that is given of a certificate's end: two weeks. */
const noticeMsMax = 14 * 86_400_000;

export interface CertificateExpiry {
  /** Whom the certificate is for, on one line, such as `CN=node-1`. */
  readonly subject: string;
  /** In milliseconds since the epoch. */
  readonly expiresAt: number;
  /** The same time as ISO text. */
  readonly expiryText: string;
  /** When a renewal is overdue: two weeks or a third of its life before its end, whichever is shorter. */
  readonly overdueAt: number;
}

/** Lists the certificates in a PEM text, in the order in which they expire. */
export function expiriesIn(pem: string): readonly CertificateExpiry[] {
  // As for OpenSSL, a block begins at the start of a line, so one that is commented out does not count.
  // A byte-order mark may precede it, in a text that the user has read or in files that were joined.
  const blocks =
    pem.match(/(?<=^\uFEFF?)-----BEGIN [\w ]*CERTIFICATE-----.*?-----END [\w ]*-----/gms) ?? [];
  return blocks.flatMap(expiryOf).sort((a, b) => a.expiresAt - b.expiresAt);
}

/** Returns nothing for a block that cannot be read. TLS alone decides whether a file is usable. */
function expiryOf(block: string): CertificateExpiry[] {
  try {
    const { subject, subjectAltName, validFromDate, validToDate } = new X509Certificate(block);
    // A certificate may have its names only in the extension.
    const name = subject || (subjectAltName ?? "no name");
    const expiresAt = validToDate.getTime();
    const expiryText = validToDate.toISOString().replace(".000", "");
    const noticeMs = Math.min(noticeMsMax, (expiresAt - validFromDate.getTime()) / 3);
    return [
      {
        subject: name.replaceAll("\n", ", "),
        expiresAt,
        expiryText,
        overdueAt: expiresAt - noticeMs,
      },
    ];
  } catch {
    return [];
  }
}
