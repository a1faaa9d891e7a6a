/** The shop's functions, and what visitors may request of them. */
import type { Grants } from "@/server/auth";
import { catalog } from "@/shop/catalog";
import { show } from "@/shop/show";
import { wallet } from "@/shop/wallet";

export const functions = { catalog, show, wallet };

export const publicGrants: Grants = [{ may: ["query", "watch"], functions: ["catalog", "show"] }];

/** Users can call every handler of a show, and of their own wallet, unless it is `internal`. */
export const grantsOf = (user: string): Grants => [
  { may: "call", functions: "show" },
  { may: ["call", "query", "watch"], functions: "wallet", keys: { exact: user } },
];
