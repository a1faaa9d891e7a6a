/**
 * Calls whose effect shows at once. Each guess stays until the watched value includes the call, and
 * is undone if the call fails.
 */
import type { Status } from "../server/issue.ts";
import { useCall } from "./lattice.ts";
import type { Profile } from "./parts.tsx";

const fits = (status: Status, filter: Status | undefined) => !filter || status === filter;

export function useAddIssue(team: string, author: Profile) {
  return useCall((client, input: { title: string }) => client.get("team", team).addIssue(input), {
    optimistic(guess, { title }) {
      if (title.trim() === "") return;
      // Only the team can give the issue its number, and tell whether a search finds it.
      const added = {
        key: crypto.randomUUID(),
        number: 0,
        title,
        author,
        status: "open" as const,
        commentCount: 0,
      };
      guess.updateAll("team", "issues", (page, { key, input }) =>
        key === team && !input.search && fits("open", input.status)
          ? { ...page, items: [added, ...page.items] }
          : page,
      );
    },
  });
}

export function useSetStatus(team: string) {
  type Input = { number: number; status: Status };
  return useCall((client, input: Input) => client.get("team", team).setStatus(input), {
    optimistic(guess, { number, status }) {
      guess.updateAll("team", "issues", (page, { key, input }) => {
        if (key !== team) return page;
        const items = page.items.map((item) =>
          item.number === number ? { ...item, status } : item,
        );
        return { ...page, items: items.filter((item) => fits(item.status, input.status)) };
      });
    },
  });
}

export function useAddComment(team: string, number: number, author: Profile) {
  type Input = { text: string };
  return useCall(
    (client, { text }: Input) => client.get("team", team).addComment({ number, text }),
    {
      optimistic(guess, { text }) {
        if (text.trim() === "") return;
        const added = { key: crypto.randomUUID(), text, author, at: Date.now() };
        guess.update(
          (client) => client.get("team", team).watch("comments", { number }),
          (page) => ({ ...page, items: [added, ...page.items] }),
        );
      },
    },
  );
}
