/** What the compiler knows of grants. This file has nothing to run: it passes when it compiles. */
import {
  jwtAuth,
  startNode,
  tokenAuth,
  type Authenticate,
  type Grant,
  type JwtOptions,
  type KnownToken,
} from "latticework/node";

declare const [known, options]: [KnownToken, JwtOptions];

const grants: Grant[] = [
  { may: "call", keys: { exact: ["u1"] } },
  { may: "list", keys: { prefix: "u" } },
  { may: "list", keys: ["acme/", "u1"] },
];
const auth: Authenticate = () => ({ id: "u1", grants });
startNode({ functions: {}, auth });
startNode({
  functions: {},
  auth: () => ({ id: "u1", grants: [{ may: "call", keys: { exact: "u1" } }] }),
});
tokenAuth([{ ...known, grants }]);
jwtAuth({ ...options, principal: () => ({ id: "u1", grants }) });
// @ts-expect-error -- a principal must have grants
startNode({ functions: {}, auth: () => ({ id: "u1" }) });
// @ts-expect-error -- misspelt
grants.push({ may: "call", keys: { exactly: ["u1"] } });
