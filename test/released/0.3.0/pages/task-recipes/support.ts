// support.ts
import { crdt, defineFunction, internal, type Task, type TaskEnd } from "latticework";
import { OpenAI } from "openai";
import { refund } from "./payments.ts";

const parameters = { type: "object", properties: { order: { type: "string" } } };
const tools = [{ type: "function" as const, function: { name: "refund", parameters } }];

async function agent(task: Task, prompt: string): Promise<string> {
  const { MODEL_URL: baseURL, MODEL_NAME: model = "", MODEL_API_KEY: apiKey } = process.env;
  if (!baseURL) task.fail("failed_precondition", "set MODEL_URL");
  const openai = new OpenAI({ baseURL, apiKey, maxRetries: 0 }); // the step retries
  const messages: OpenAI.ChatCompletionMessageParam[] = [{ role: "user", content: prompt }];
  for (let round = 0; round < 10; round++) {
    const { message, finish_reason: reason } = await task.step(
      `model ${round}`,
      async ({ signal }) =>
        (await openai.chat.completions.create({ model, messages, tools }, { signal })).choices[0]!,
      { timeoutMs: 300_000 },
    );
    if (message.refusal || !["stop", "tool_calls"].includes(reason))
      task.fail("failed_precondition", message.refusal ?? `the reply ended by ${reason}`);
    if (!message.tool_calls?.length) return message.content ?? "";
    messages.push(message);
    for (const [index, call] of message.tool_calls.entries()) {
      // The model gets errors too, so that it can correct its call.
      const content = await runTool(task, `${round}.${index}`, call).catch(String);
      messages.push({ role: "tool", tool_call_id: call.id, content });
    }
  }
  return task.fail("failed_precondition", "the model kept calling tools");
}

async function runTool(task: Task, name: string, call: OpenAI.ChatCompletionMessageToolCall) {
  if (call.type !== "function" || call.function.name !== "refund") return "unknown tool";
  const { order } = JSON.parse(call.function.arguments) as { order: unknown };
  if (typeof order !== "string") return "order must be a string";
  await task.call(`propose ${name}`, "propose", { id: task.id, name, order });
  const isApproved = await task.waitFor(`approve ${name}`, { timeoutMs: 86_400_000 });
  if (isApproved !== true) return "not approved";
  await task.step(`refund ${name}`, ({ idempotencyKey }) => refund(order, idempotencyKey));
  return "refunded";
}

type Proposal = { id: string; name: string; order: string };

export const support = defineFunction({
  whenSplit: "refuse",
  state: { proposals: crdt.map<Proposal>(), answers: crdt.map<string>() },
  tasks: { agent },
  handlers: {
    ask: (ctx, prompt: string) => ctx.start("agent", prompt, { onEnd: "save" }),
    propose: internal((ctx, proposal: Proposal) => ctx.state.proposals.set(proposal.id, proposal)),
    decide(ctx, { id, name, isApproved }: Proposal & { isApproved: boolean }) {
      if (ctx.state.proposals.get(id)?.name !== name) return false;
      ctx.state.proposals.delete(id);
      return ctx.notify(id, `approve ${name}`, isApproved);
    },
    save: internal((ctx, end: TaskEnd<string>) => {
      ctx.state.proposals.delete(end.id);
      ctx.state.answers.set(end.id, end.result ?? end.error?.message ?? "stopped");
    }),
  },
  queries: { proposals: (ctx) => [...ctx.state.proposals.values()] },
});
