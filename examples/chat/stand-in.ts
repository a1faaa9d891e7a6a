/** A stand-in for a language model: it speaks the protocol, and gives the same answer to everything. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";

const answer =
  "I am a stand-in, not a language model, so I say the same to every question. I say it slowly, " +
  "which gives you time to try three things. Reload the page, and this text goes on where it was. " +
  "Press Stop, and my request is aborted. Or kill the process that is named above: another node " +
  "asks me again, the text starts over, and you end up with one whole answer. To talk to a real " +
  "model, set MODEL_URL.";

/** The parts in which it is sent. */
export const words = answer.split(/(?= )/);

/** @param pace resolves when the word at `index` of a response is due */
export async function startStandIn(
  pace: (index: number, response: ServerResponse) => Promise<unknown> = () => setTimeout(200),
): Promise<{ url: string } & Disposable> {
  const stream = async (response: ServerResponse): Promise<void> => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const [index, content] of words.entries()) {
      await pace(index, response);
      if (response.destroyed) return;
      const chunk = {
        object: "chat.completion.chunk",
        choices: [{ index: 0, delta: { content } }],
      };
      response.write(`data: ${JSON.stringify(chunk)}\n\n`);
    }
    response.end("data: [DONE]\n\n");
  };
  const server = createServer((request, response) => {
    request.resume();
    if (request.url === "/v1/chat/completions") void stream(response);
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
