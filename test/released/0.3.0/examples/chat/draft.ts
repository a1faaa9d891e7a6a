/** Rebuilds the reply that is being written from the task's output. */
type Output =
  | { type: "begun"; data: { round: number; pid: number } }
  | { type: "part"; data: string }
  | { type: "gap"; data: unknown };

export const noDraft = { round: -1, pid: 0, text: "" };

export function extendDraft(draft: typeof noDraft, { type, data }: Output): typeof noDraft {
  if (type === "begun") return { ...data, text: "" };
  return { ...draft, text: draft.text + (type === "gap" ? "…" : data) };
}
