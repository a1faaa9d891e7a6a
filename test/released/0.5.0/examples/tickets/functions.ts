/** What the nodes run. The pages import only its types. */
import { catalog } from "@/server/catalog";
import { show } from "@/server/show";
import { wallet } from "@/server/wallet";

export { auth } from "@/server/auth";
export const functions = { catalog, show, wallet };
export type Functions = typeof functions;
