/** The shop's functions, and what visitors may request of them. */
import type { Grants } from "@/server/auth";
import { catalog } from "@/shop/catalog";
import { show } from "@/shop/show";
import { wallet } from "@/shop/wallet";

export const functions = { catalog, show, wallet };

const browse = { may: ["query", "watch"], functions: ["catalog", "show"] } as const;

/** Users can call every handler of a show, and of their own wallet, unless it is `internal`. */
export function grantsOf(user: string | null): Grants {
  if (user === null) return [browse];
  return [
    browse,
    { may: "call", functions: "show" },
    { may: ["call", "query", "watch"], functions: "wallet", keys: { exact: user } },
  ];
}
