/** A client for the streaming chat completions of OpenAI-compatible servers. */
import type { Fail } from "latticework";

export interface Message {
  readonly role: "user" | "assistant";
  readonly content: string;
}

interface Chunk {
  readonly choices?: readonly { readonly delta?: { readonly content?: string | null } }[];
  readonly error?: { readonly message?: string };
}

/** Yields the answer in parts. @param fail for errors that another attempt would meet too */
export async function* complete(
  messages: readonly Message[],
  signal: AbortSignal,
  fail: Fail,
): AsyncGenerator<string> {
  const { MODEL_URL: url, MODEL_NAME: model, MODEL_API_KEY: key } = process.env;
  if (!url) return fail("failed_precondition", "set MODEL_URL");
  const response = await fetch(`${url.replace(/\/$/, "")}/chat/completions`, {
    method: "POST",
    headers: { "content-type": "application/json", ...(key && { authorization: `Bearer ${key}` }) },
    body: JSON.stringify({ model, messages, stream: true }),
    signal,
  });
  if (!response.ok) {
    await response.body?.cancel();
    const problem = `the model's server answered ${response.status}`;
    if (response.status >= 500 || response.status === 429) throw new Error(problem);
    fail("failed_precondition", `${problem}: check MODEL_URL, MODEL_NAME and MODEL_API_KEY`);
  }
  yield* partsOf(response);
}

async function* partsOf({ body }: Response): AsyncGenerator<string> {
  let rest = "";
  const texts = body!.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>;
  for await (const text of texts) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines.filter((each) => each.startsWith("data:"))) {
      const data = line.slice("data:".length).trim();
      if (data === "[DONE]") return;
      const { choices, error } = JSON.parse(data) as Chunk;
      if (error) throw new Error(`the model failed: ${String(error.message)}`);
      const part = choices?.[0]?.delta?.content;
      if (part) yield part;
    }
  }
  throw new Error("the model's answer broke off");
}
