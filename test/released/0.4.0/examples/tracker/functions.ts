/** What the nodes run. The page imports only its types. */
import { home } from "./server/home.ts";
import { issue } from "./server/issue.ts";
import { session } from "./server/session.ts";
import { team } from "./server/team.ts";
import { user } from "./server/user.ts";

export { auth } from "./server/auth.ts";
export const functions = { home, issue, session, team, user };
export type Functions = typeof functions;
