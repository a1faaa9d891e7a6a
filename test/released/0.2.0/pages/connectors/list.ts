// list.ts
import type { SourceAdapter } from "latticework/connectors";

export const list = (log: readonly string[]): SourceAdapter<string> => ({
  async read({ after = "0", limit }) {
    const entries = log.slice(Number(after), Number(after) + limit).map((message, at) => {
      const id = String(Number(after) + at + 1);
      return { id, position: id, message };
    });
    const position = entries.at(-1)?.position ?? after;
    return { entries, position, lag: log.length - Number(position) };
  },
  locate: async (id) => (id === "newest" ? String(log.length) : id),
});
