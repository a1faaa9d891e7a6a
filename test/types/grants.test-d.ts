/** What the compiler knows of grants. This file has nothing to run: it passes when it compiles. */
import {
  jwtAuth,
  startNode,
  tokenAuth,
  type Authenticate,
  type Credentials,
  type ExactKeys,
  type Grant,
  type JwtOptions,
  type KnownToken,
} from "latticework/node";

// Programs that know only prefixes read them as strings.
const prefixesOf = (holder?: { readonly grants?: readonly Grant[] | undefined }): string[] =>
  holder?.grants?.flatMap(({ keys = [] }) => keys) ?? [];
declare const [known, options, credentials]: [KnownToken, JwtOptions, Credentials];
prefixesOf(known);
prefixesOf(options.principal?.({}));
prefixesOf(await tokenAuth([known])(credentials));
prefixesOf(await jwtAuth(options)(credentials));

const grants: Grant<ExactKeys>[] = [
  { may: "call", keys: { exact: ["u1"] } },
  { may: "list", keys: "u" },
];
const auth: Authenticate<ExactKeys> = () => ({ id: "u1", grants });
startNode({ functions: {}, auth });
startNode({
  functions: {},
  auth: () => ({ id: "u1", grants: [{ may: "call", keys: { exact: "u1" } }] }),
});
tokenAuth([{ ...known, grants }]);
jwtAuth({ ...options, principal: () => ({ id: "u1", grants }) });
// @ts-expect-error -- misspelt
grants.push({ may: "call", keys: { exactly: ["u1"] } });
