/** Asks an OpenAI-compatible server for one reply, and tells the ways in which it ends apart. */
import type { Fail } from "latticework";
import { OpenAI, type APIError } from "openai";
import type { ChatCompletionChunk, ChatCompletionMessageParam as Message } from "openai/resources";
import type { Ending } from "./conversation.ts";
import { toolDefinitions } from "./tools.ts";

interface Completion {
  text: string;
  calls: { id: string; name: string; arguments: string }[];
  ending: Ending;
}

interface Options {
  readonly signal: AbortSignal;
  readonly onText: (part: string) => void;
  readonly fail: Fail;
}

/** Completes the last exchange. While the server refuses, it leaves out half of the others. */
export async function complete(
  exchanges: readonly Message[][],
  options: Options,
  omittedCount = 0,
): Promise<Completion & { omittedCount: number }> {
  const sent = exchanges.slice(omittedCount);
  try {
    return { ...(await request(sent.flat(), options)), omittedCount };
  } catch (error) {
    const { status, code } = error as Partial<APIError>;
    // The server's message may quote the key, so users do not get to see it.
    if (status === 401) options.fail("failed_precondition", "the server refused MODEL_API_KEY");
    const isTooLong = status === 413 || code === "context_length_exceeded";
    // Not every server has a code for a full context.
    if ((isTooLong || status === 400) && sent.length > 1)
      return complete(exchanges, options, omittedCount + Math.floor(sent.length / 2));
    if (isTooLong) options.fail("invalid_argument", "the question is too long for the model");
    throw error;
  }
}

/** The step's `retry` option. Errors without a status come from a broken connection or stream. */
export function retry(error: unknown): boolean | number {
  const { status = 500, code, headers } = error as Partial<APIError>;
  if (code === "insufficient_quota") return false;
  if (status < 500 && ![408, 409, 429].includes(status)) return false;
  const after = headers?.get("retry-after") ?? "";
  return Number(after) * 1_000 || Date.parse(after) - Date.now() || true;
}

async function request(messages: Message[], options: Options): Promise<Completion> {
  const { MODEL_URL, MODEL_NAME = "", MODEL_API_KEY = "", MODEL_STALL_MS } = process.env;
  if (!MODEL_URL) return options.fail("failed_precondition", "set MODEL_URL");
  // The step retries instead of the client, so that its waits survive a crash.
  const openai = new OpenAI({ baseURL: MODEL_URL, apiKey: MODEL_API_KEY || "none", maxRetries: 0 });
  // The client's own timeout ends when the headers arrive.
  const stall = new AbortController();
  const timer = setTimeout(() => stall.abort(), Number(MODEL_STALL_MS) || 120_000);
  try {
    const chunks = await openai.chat.completions.create(
      { model: MODEL_NAME, messages, tools: toolDefinitions, stream: true },
      { signal: AbortSignal.any([options.signal, stall.signal]) },
    );
    const reply: Completion = { text: "", calls: [], ending: "done" };
    for await (const { choices } of chunks) {
      timer.refresh();
      for (const choice of choices) {
        append(reply, choice, options);
        // The reply is now whole, whether or not `[DONE]` follows.
        if (choice.finish_reason) return finish(reply, choice.finish_reason);
      }
    }
    throw new Error("the model's reply broke off");
  } catch (error) {
    throw stall.signal.aborted ? new Error("the model stopped responding") : error;
  } finally {
    clearTimeout(timer);
  }
}

function append(
  reply: Completion,
  { delta = {} }: Partial<ChatCompletionChunk.Choice>,
  { onText }: Options,
): void {
  const part = [delta.content, delta.refusal].join("");
  reply.text += part;
  if (part) onText(part);
  if (delta.refusal) reply.ending = "refusal";
  for (const piece of delta.tool_calls ?? []) appendCall(reply, piece);
}

/** The first piece of a call has its id and name. Its arguments are spread over all pieces. */
function appendCall({ calls }: Completion, piece: ChatCompletionChunk.Choice.Delta.ToolCall): void {
  const { index = calls.length, id = "", function: part = {} } = piece as Partial<typeof piece>;
  const call = (calls[index] ??= { id, name: part.name ?? "", arguments: "" });
  call.arguments += part.arguments ?? "";
}

function finish({ text, calls, ending }: Completion, reason: string): Completion {
  // The tool calls of a reply that was cut short may be incomplete.
  if (reason === "length" || reason === "content_filter")
    return { text, calls: [], ending: reason };
  if (reason !== "stop" && reason !== "tool_calls") throw new Error(`the reply ended by ${reason}`);
  return { text, calls: ending === "done" ? calls.filter(Boolean) : [], ending };
}
