/** Logs a bound of the wrong type, once for each handler until the code changes. */
import type { Logger } from "../../platform/platform.ts";
import type { Hooks } from "../../runtime/hooks.ts";

export function boundWarnings(logger: Logger): Hooks {
  const logged = new Set<string>();
  return {
    ifUsed: {
      by: ({ shape }) => Object.values(shape).some(({ kind }) => kind === "table"),
      afterTurn: ({ draft, operation, name: entity }) => {
        const warning = draft?.boundWarning;
        if (warning === undefined) return;
        const id = `${operation.function.name} ${operation.name} ${warning}`;
        if (!logged.has(id)) logger.warn(warning, { entity, handler: operation.name });
        logged.add(id);
      },
    },
    onNode: ({ type }) => {
      if (type === "reloaded") logged.clear();
    },
  };
}
