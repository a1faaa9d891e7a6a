/** What the nodes run. The pages import only its types. */
import { authFunctions } from "latticework/better-auth";
import { authWith } from "@/server/auth";
import * as shop from "@/shop/functions"; // shop

export const functions = {
  ...authFunctions,
  ...shop.functions, // shop
};
export type Functions = typeof functions;

export const auth = authWith((user) => [
  // Grant your functions here: nobody reaches one until you do. For a guest, `user` is null.
  ...shop.grantsOf(user), // shop
]);
