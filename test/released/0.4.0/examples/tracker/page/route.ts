/** The address says which team and issue are shown: `#/TEAM/17`. */
import { useSyncExternalStore } from "react";

export const linkTo = (team: string, number?: number) => `#/${team.slice(1, -1)}/${number ?? ""}`;

export function useRoute() {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  const [, id, number] = /^#\/([\w-]{1,64})\/(\d*)$/.exec(hash) ?? [];
  return { team: id && `{${id}}`, number: number ? Number(number) : undefined };
}

function subscribe(changed: () => void) {
  addEventListener("hashchange", changed);
  return () => removeEventListener("hashchange", changed);
}
