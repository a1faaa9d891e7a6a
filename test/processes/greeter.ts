/** The source of a function that answers with the expression `word`, and counts its calls. */
export const code = (word: string, before = ""): string => `
  import { crdt, defineFunction } from "latticework";
  ${before}
  export const greeter = defineFunction({
    deadlineMs: 300000,
    state: { calls: crdt.counter() },
    handlers: { greet(ctx) { ctx.state.calls.add(1); return [${word}, ctx.state.calls.value]; } },
  });`;
