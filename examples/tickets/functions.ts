/** What the nodes run. The pages import only its types. */
import { authFunctions } from "latticework/better-auth";
import { authWith } from "@/server/auth";
import { users } from "@/server/users";
import * as shop from "@/shop/functions"; // shop

export const functions = {
  ...authFunctions,
  users,
  ...shop.functions, // shop
};
export type Functions = typeof functions;

/** Nobody reaches a function until you grant it here. */
export const auth = authWith({
  everybody: [
    ...shop.publicGrants, // shop
  ],
  user: (id) => [
    // { may: ["call", "query", "watch"], functions: "notes", keys: { exact: id } },
    ...shop.grantsOf(id), // shop
  ],
});
