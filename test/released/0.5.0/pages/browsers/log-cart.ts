// log-cart.ts
import { watchStore } from "latticework/stores";
import { client } from "./client.ts";

const cart = watchStore(client, (client) => client.get("cart", "ann").watch("items"));
export const unsubscribe = cart.subscribe(({ status, value }) => console.log(status, value));
