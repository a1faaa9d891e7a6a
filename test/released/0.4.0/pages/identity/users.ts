// users.ts
import type { ExactKeys, Principal } from "latticework/node";

export const principalOf = (id: string): Principal<ExactKeys> => ({
  id,
  grants: [
    { may: ["call", "query", "watch"], functions: "profile", keys: { exact: [id] } },
    { may: ["query", "watch"], functions: "board" }, // see below
  ],
});
