/** A stand-in for a language model: it speaks the protocol, and follows a script. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

const answer =
  "I am a stand-in, not a language model, so I follow a script. I write slowly, " +
  "which gives you time to try three things. Reload the page, and this text goes on where it was. " +
  "Press Stop, and my request is aborted. Or kill the process that is named above: another node " +
  "asks me again, the text starts over, and you end up with one whole answer. To talk to a real " +
  "model, set MODEL_URL. To see tool calls, ask me to send a mail.";

/** The parts in which the answer is sent. */
export const words = answer.split(/(?= )/);

const toolCalls = [
  { name: "get_time", arguments: '{"timeZone":"Europe/Lisbon"}' },
  { name: "send_mail", arguments: '{"to":"ann@example.org","text":"Tea at five?"}' },
].map((call, index) => ({ index, id: `call_${index}`, type: "function", function: call }));

export type Messages = readonly { role: string; content: string }[];

/** @param pace resolves when the word at `index` of the long answer is due */
export function startStandIn(
  pace: (index: number, response: ServerResponse) => Promise<unknown> = () => setTimeout(200),
): ReturnType<typeof serveModel> {
  return serveModel(async (response, messages) => {
    const end = (delta: object, reason = "stop") =>
      response.end(`${chunk(delta, reason)}data: [DONE]\n\n`);
    const { role, content } = messages.at(-1)!;
    if (role === "tool") return end({ content: `My tool says: ${content}` });
    if (/mail/i.test(content)) return end({ tool_calls: toolCalls }, "tool_calls");
    for (const [index, word] of words.entries()) {
      await pace(index, response);
      if (response.destroyed) break;
      response.write(chunk({ content: word }));
    }
    return end({});
  });
}

/** Returns one server-sent event of a streamed reply. */
export function chunk(delta: object, reason: string | null = null): string {
  const choices = [{ index: 0, delta, finish_reason: reason }];
  return `data: ${JSON.stringify({ object: "chat.completion.chunk", choices })}\n\n`;
}

export async function serveModel(
  reply: (response: ServerResponse, messages: Messages) => unknown,
): Promise<{ url: string } & Disposable> {
  const server = createServer((request, response) => {
    if (request.url !== "/v1/chat/completions") return void response.writeHead(404).end();
    response.setHeader("content-type", "text/event-stream");
    json(request)
      .then((body) => reply(response, (body as { messages: Messages }).messages))
      .catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
