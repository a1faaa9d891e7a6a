/** Warns before the node's TLS certificate expires, or another certificate of its chain. */
import type { Runtime, FeatureOptions } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

/** The certificate that a node has in use. */
interface CertificateInUse {
  /** The member of the chain that expires first. It changes when the files are renewed. */
  readonly firstToExpire:
    | { readonly subject: string; readonly expiresAt: number; readonly expiryText: string }
    | undefined;
}

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    readonly certificate?: CertificateInUse | undefined;
  }
}

const dayMs = 86_400_000;
const noticeMs = 14 * dayMs;

export const certificateFeature = (
  { platform: { clock, logger } }: Runtime,
  { certificate }: FeatureOptions,
) => {
  let logged: string | undefined;
  let loggedAt = -Infinity;

  function expiry(): { readonly expiresAt: number; readonly warning?: string } | undefined {
    if (certificate?.firstToExpire === undefined) return undefined;
    const { subject, expiresAt, expiryText } = certificate.firstToExpire;
    const leftMs = expiresAt - clock.wallNow();
    if (leftMs > noticeMs) return { expiresAt };
    const verb = leftMs > 0 ? "expires" : "expired";
    return { expiresAt, warning: `the TLS certificate for ${subject} ${verb} at ${expiryText}` };
  }

  return {
    onNode: ({ type }) => {
      if (type !== "second-passed") return;
      const warning = expiry()?.warning;
      if (warning === undefined || (warning === logged && clock.now() < loggedAt + dayMs)) return;
      logged = warning;
      loggedAt = clock.now();
      logger.warn(`${warning}: renew it`);
    },
    status: () => {
      const found = expiry();
      return { ...(found && { certificate: found }) };
    },
    metrics: () => {
      const found = expiry();
      const help =
        "time until the TLS certificate, or one of its chain, expires; negative after that";
      // Without a certificate the metric has no sample, so that no alert fires.
      const value = found
        ? Math.floor((found.expiresAt - clock.wallNow()) / 1_000)
        : new Map<string, number>();
      return [{ name: "certificate_remaining_seconds", help, value }];
    },
  } satisfies Hooks;
};
