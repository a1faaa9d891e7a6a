// functions.ts
import { jwtAuth } from "latticework/node";

export const auth = jwtAuth({ key: process.env["TOKEN_SECRET"]!, audience: "polls" });
export { poll } from "./poll.ts";
export { home } from "./home.ts";
