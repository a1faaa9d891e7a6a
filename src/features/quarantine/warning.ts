/**
 * How a blocked node warns the others. Its links belong to the blocked thread, so the watchdog's thread
 * connects to each member as a client, with the token that the node has told its peers, and makes one
 * request. A node that does not know the request refuses it, like any wrong call of a client.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import type { Timers } from "../../platform/platform.ts";
import { MessageChannel } from "../../transport/message-channel.ts";
import type { Transport } from "../../transport/transport.ts";
import { protocol } from "../../model/version.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { clientFrameLimits } from "../../wire/codecs/client-codecs.ts";
import { credentialsFeature, type CallMessage } from "../../wire/messages.ts";

/** The request that sends quarantine records to a node. Its input is `QuarantineNews` as JSON. */
export const quarantineOperation = "(quarantine)";
const answerTimeoutMs = 2_000;

export interface Warning {
  readonly cluster: string;
  readonly secrets: readonly string[];
  readonly token: string;
  readonly addresses: readonly string[];
  readonly news: string;
}

interface World {
  readonly transport: Transport;
  readonly timers: Timers;
}

/** Sends a warning to all its addresses, and returns the number of nodes that accepted it. */
export async function sendWarning(warning: Warning, world: World): Promise<number> {
  const heard = await Promise.all(warning.addresses.map((to) => warn(to, warning, world)));
  return heard.filter(Boolean).length;
}

function warn(address: string, warning: Warning, { transport, timers }: World): Promise<boolean> {
  const { cluster, token, news } = warning;
  return new Promise((resolve) => {
    const timer = timers.after(answerTimeoutMs, () => channel.terminate());
    const channel = MessageChannel.dial(transport, address, {
      timers,
      limits: clientFrameLimits,
      handlers: {
        open: () => {
          const features = [credentialsFeature];
          channel.send({
            type: "hello",
            protocol,
            features,
            channel: "data",
            cluster,
          });
          channel.send({ type: "credentials", token });
        },
        message: ({ type }) => {
          if (type === "welcome") {
            channel.become({ incoming: "to-client", outgoing: "from-client" });
            channel.send(requestOf(news));
          } else if (type === "reply" || type === "failure") {
            resolve(type === "reply");
            channel.close(closeCodes.normal, "");
          }
        },
        closed: () => {
          timer.cancel();
          resolve(false);
        },
      },
    });
  });
}

function requestOf(news: string): CallMessage {
  return {
    type: "call",
    id: 1,
    partition: 0,
    tableId: 0,
    hop: 1,
    functionName: "",
    key: "",
    operation: quarantineOperation,
    input: encodeValue(news),
    metadata: plainMetadata,
    timeoutMs: answerTimeoutMs,
    received: 0,
    settled: 0,
    seen: undefined,
    order: undefined,
    retry: false,
    degradedAllowed: false,
    piped: false,
  };
}
