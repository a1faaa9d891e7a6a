/** The stored form of a conversation, and its translation into messages for a model. */
import type { ChatCompletionMessageParam as Message } from "openai/resources";

export const promptLengthMax = 100_000;

export interface Exchange {
  /** The number of earlier questions. It is also the id of the task that answers. */
  readonly id: string;
  readonly prompt: string;
  readonly replies: readonly Reply[];
  readonly status: Ending | "answering" | "cancelled" | "failed";
  readonly error?: string;
}

export type Ending = "done" | "length" | "content_filter" | "refusal" | "too_many_rounds";

export interface Reply {
  readonly text: string;
  readonly calls: readonly ToolCall[];
  /** The number of older exchanges that were left out to fit the model's context. */
  readonly omittedCount?: number;
}

export interface ToolCall {
  /** The id that the model chose, which may not be unique. */
  readonly id: string;
  /** The name of the step that runs this call. */
  readonly step: string;
  readonly name: string;
  readonly arguments: string;
  readonly needsApproval?: boolean;
  readonly result?: string;
}

export function messagesOf({ prompt, replies }: Pick<Exchange, "prompt" | "replies">): Message[] {
  return [{ role: "user", content: prompt }, ...replies.flatMap(messagesOfReply)];
}

function messagesOfReply({ text, calls }: Reply): Message[] {
  if (calls.length === 0) return [{ role: "assistant", content: text }];
  const toolCalls = calls.map((call) => ({
    id: call.id,
    type: "function" as const,
    function: { name: call.name, arguments: call.arguments },
  }));
  // Servers refuse a conversation in which a tool call has no result.
  const results = calls.map(({ id, result, needsApproval }) => ({
    role: "tool" as const,
    tool_call_id: id,
    content: result ?? (needsApproval ? "Not approved." : "Interrupted; it may have run."),
  }));
  return [{ role: "assistant", content: text, tool_calls: toolCalls }, ...results];
}
