/** Warns before the node's TLS certificate expires, or another certificate of its chain. */
import type { Runtime, FeatureOptions } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

/** The certificate that a node has in use. */
interface CertificateInUse {
  /** The members of the chain, in the order in which they expire. They change with a renewal. */
  readonly expiries: readonly {
    readonly subject: string;
    readonly expiresAt: number;
    readonly expiryText: string;
    readonly overdueAt: number;
  }[];
}

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    readonly certificate?: CertificateInUse | undefined;
  }
}

const dayMs = 86_400_000;

export const certificateFeature = (
  { platform: { clock, logger } }: Runtime,
  { certificate }: FeatureOptions,
) => {
  let logged: string | undefined;
  let loggedAt = -Infinity;

  function expiry(): { readonly expiresAt: number; readonly warning?: string } | undefined {
    const expiresAt = certificate?.expiries[0]?.expiresAt;
    if (expiresAt === undefined) return undefined;
    const now = clock.wallNow();
    const overdue = certificate!.expiries.find(({ overdueAt }) => overdueAt <= now);
    if (overdue === undefined) return { expiresAt };
    const { subject, expiryText } = overdue;
    const verb = overdue.expiresAt > now ? "expires" : "expired";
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
      return [
        { name: "certificate_remaining_seconds", help, value },
        {
          name: "certificate_expiring",
          help: "1 if the TLS certificate, or one of its chain, should have been renewed by now",
          value: found?.warning === undefined ? 0 : 1,
        },
      ];
    },
  } satisfies Hooks;
};
