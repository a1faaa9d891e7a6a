/** The task that answers a question: it asks the model and runs its tool calls, round by round. */
import { event, type TaskContext } from "latticework";
import {
  messagesOf,
  type Ending,
  type Exchange,
  type Reply,
  type ToolCall,
} from "./conversation.ts";
import { complete, retry } from "./model.ts";
import { parseCall } from "./tools.ts";

const roundsMax = 8;
const replyTimeoutMs = 15 * 60_000;
const toolTimeoutMs = 60_000;
const approvalTimeoutMs = 24 * 3_600_000;

export const events = { begun: event<{ round: number; pid: number }>(), part: event<string>() };

interface Question {
  readonly prompt: string;
  /** The newest part of the conversation. */
  readonly earlier: readonly Exchange[];
  /** The number of exchanges before that part, which the model does not see. */
  readonly olderCount: number;
}

export async function answer(
  task: TaskContext<typeof events>,
  { earlier, olderCount, prompt }: Question,
): Promise<Ending> {
  const replies: Reply[] = [];
  for (let round = 0; round < roundsMax; round++) {
    const { ending, ...reply } = await task.step(
      `model ${round}`,
      (step) => {
        // After a failure the step runs again, and readers drop the text of the earlier attempt.
        step.emit("begun", { round, pid: process.pid });
        const exchanges = [...earlier, { prompt, replies }].map(messagesOf);
        const onText = (part: string) => step.emit("part", part);
        return complete(exchanges, { signal: step.signal, onText, fail: task.fail });
      },
      { retry, timeoutMs: replyTimeoutMs },
    );
    const calls = reply.calls.map((call, index) => ({ ...call, step: `tool ${round}.${index}` }));
    await task.call(`save model ${round}`, "saveReply", {
      id: task.id,
      reply: { ...reply, calls, omittedCount: olderCount + reply.omittedCount },
    });
    if (calls.length === 0) return ending;

    const running = calls.map(async (call) => {
      // An error is a result too, so that the model can correct its call.
      const result = await runTool(task, call).catch(String);
      const { step } = call;
      await task.call(`save ${step}`, "saveCall", { step, result, needsApproval: false });
      return { ...call, result };
    });
    replies.push({ ...reply, calls: await Promise.all(running) });
  }
  return "too_many_rounds";
}

async function runTool(task: TaskContext<typeof events>, call: ToolCall): Promise<string> {
  const { tool, input } = parseCall(call);
  if (tool.needsApproval) {
    await task.call(`propose ${call.step}`, "saveCall", { step: call.step, needsApproval: true });
    const isApproved = await task.waitFor(`approve ${call.step}`, { timeoutMs: approvalTimeoutMs });
    if (isApproved === undefined) return "Nobody approved this in time.";
    if (isApproved !== true) return "The user denied this.";
  }
  const options = { attempts: 3, timeoutMs: toolTimeoutMs };
  return task.step(call.step, (step) => tool.run(input, step), options);
}
