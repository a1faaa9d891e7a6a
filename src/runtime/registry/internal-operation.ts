/**
 * Wraps a state change made by the runtime itself as an operation, so that it runs on an entity
 * like a user's handler.
 */
import type { Draft } from "../../state/draft.ts";
import type { RegisteredFunction, RegisteredOperation, Registry } from "./registry.ts";
import type { Turn } from "../turns/turn.ts";
import { UserCode } from "./user-code.ts";

/**
 * Wraps an internal state change as an operation that runs on an entity like a handler. This works
 * even if this node lacks the entity's function.
 */
export function internalOperation(
  registry: Registry,
  functionName: string,
  change: (draft: Draft, turn: Turn) => unknown,
  name = "(internal)",
): RegisteredOperation {
  const isKnown = registry.has(functionName);
  // With the fields of a handler in the same order, V8 sees one kind of object.
  return {
    function: isKnown ? registry.find(functionName) : { ...unknownFunction, name: functionName },
    name,
    isQuery: false,
    isInternal: true,
    isForClients: false,
    permission: undefined,
    mayCreate: false,
    isUpkeep: false,
    run: (draft, turn) => change(draft as Draft, turn as Turn),
    isTransaction: false,
    isWrapped: false,
    mayBeRoot: false,
    schema: undefined,
    quickRuns: 0,
  };
}

const unknownFunction: RegisteredFunction = {
  name: "(unknown)",
  shape: {},
  isStateless: false,
  settings: {
    acks: undefined,
    whenSplit: "serve",
    autonomous: false,
    deadlineMs: Infinity,
    watchState: undefined,
    ttlMs: undefined,
    cache: false,
    version: 1,
    description: "",
  },
  code: { version: 1, migrates: false },
  isReplaced: false,
  hookChoice: -1,
  definition: {},
  userCode: new UserCode(),
  handlers: [],
  queries: [],
  forClients: { handlers: [], queries: [] },
  operations: new Map(),
};
