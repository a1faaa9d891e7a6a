/** Code snippets that make a playground call from TypeScript, curl or the command line. */
import { quoted } from "../views/wording.ts";
import { base, pathOf } from "./requests.ts";
import { commandText, nodeAddress } from "./texts.ts";

export interface Call {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The call's input as JSON, or "" for none. */
  readonly input: string;
}

/**
 * Returns code snippets that make a call, keyed by title. They read the auth token from a variable,
 * so they never contain the token itself.
 */
export function snippetsOf({ functionName, key, operation, input }: Call, needsToken: boolean) {
  const inputs = input === "" ? [] : [input];
  const auth = needsToken ? ", auth: token" : "";
  const method = /^[a-z_$][\w$]*$/i.test(operation)
    ? `.${operation}`
    : `[${JSON.stringify(operation)}]`;
  return {
    TypeScript:
      `const client = await connect<typeof functions>({ nodes: ["${nodeAddress}"]${auth} });\n` +
      `await client.get(${JSON.stringify(functionName)}, ${JSON.stringify(key)})${method}(${input});`,
    curl:
      `curl ${quoted(base + pathOf("fn", functionName, key, operation))} -d ${quoted(input)}` +
      (needsToken ? ' -H "Authorization: Bearer $LATTICEWORK_TOKEN"' : ""),
    "Command line": commandText(["call", `${functionName}/${key}`, operation, ...inputs]),
  };
}
