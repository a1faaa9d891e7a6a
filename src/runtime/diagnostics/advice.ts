/** Warnings about code that runs, but probably not as its author meant. */
import type { Logger } from "../../platform/platform.ts";

interface Adviser {
  readonly settings: { readonly exposeErrors: boolean };
  readonly platform: { readonly logger: Logger };
}

const advised = new WeakSet<object>();

/**
 * Warns once about a registered function or operation, on a node that shows its errors, as those of
 * `latticework dev` do. The field `advice` lets that command print it once for all its nodes.
 */
export function advise({ settings, platform }: Adviser, subject: object, text: () => string): void {
  if (!settings.exposeErrors || advised.has(subject)) return;
  advised.add(subject);
  platform.logger.warn(text(), { advice: true });
}
