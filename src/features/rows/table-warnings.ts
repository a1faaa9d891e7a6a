/** Logs doubtful reads of tables, once for each handler until the code changes. */
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /** Gets the warnings about a `range` without a limit, where nobody reads the log. */
    readonly onRangeWarning?: ((message: string) => void) | undefined;
  }
}

export function tableWarnings(
  { registry, settings, platform: { logger } }: Runtime,
  { onRangeWarning }: FeatureOptions,
): Hooks {
  const logged = new Set<string>();
  registry.userCode.warn = (functionName, { type, text, entity, handler }) => {
    // No row is missing yet, so only developers are told: `dev` and test clusters expose errors.
    if (type === "no-limit" && !settings.exposeErrors) return;
    const message = `${functionName}${handler === undefined ? "" : `.${handler}`}: ${text}`;
    if (logged.has(message)) return;
    logged.add(message);
    if (type === "bound") return logger.warn(text, { entity, handler });
    logger.warn(message, { entity, handler, advice: true });
    onRangeWarning?.(message);
  };
  return {
    onNode: ({ type }) => {
      if (type === "reloaded") logged.clear();
    },
  };
}
