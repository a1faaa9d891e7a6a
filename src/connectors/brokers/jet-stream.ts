/** NATS JetStream. `jet-stream-reader.ts` has the reading. */
import type * as JetStream from "@nats-io/jetstream";
import { checkOptions, hidden, invalid, isRecord } from "../../definition/checks/options.ts";
import type { OutgoingMessage, Rejection, SinkAdapter, SourceAdapter } from "../adapter.ts";
import { Connections } from "./connections.ts";
import type { JetStreamMessage } from "./jet-stream-message.ts";
import { JetStreamReader } from "./jet-stream-reader.ts";
import { checkPartition, isText, missing, nameByKey, nameFor, type NameByKey } from "./options.ts";

export interface JetStreamOptions {
  /** `nats://host:4222`, or several. */
  readonly servers: string | readonly string[];
  /** The name of the stream. It must exist, and a source needs the retention `limits`. */
  readonly stream: string;
  /** For a source: which messages it reads, with wildcards. For a sink: where it publishes. */
  readonly subject?: NameByKey | undefined;
  /** Further options for `connect` of `@nats-io/transport-node`, such as `token` or `tls`. */
  readonly connection?: Readonly<Record<string, unknown>> | undefined;
}

const where = "jetStream";
const rules = {
  servers: {
    ...{ default: null, got: hidden },
    wanted: 'an address such as "nats://127.0.0.1:4222", or a list of them',
    accepts: (value: unknown): value is JetStreamOptions["servers"] =>
      [value].flat().length > 0 && [value].flat().every(isText),
  },
  stream: { default: null, wanted: "the name of a stream", accepts: isText },
  subject: nameByKey,
  connection: { wanted: "an object", accepts: isRecord, got: hidden },
};
const packages = "@nats-io/jetstream @nats-io/transport-node";
/** The message exceeds the stream's `max_msg_size`. */
const tooLargeCode = 10_054;
/** For the headers of a message. */
const headerBytes = 128;

/**
 * A JetStream stream, as a source's `from` or a sink's `to`. It needs the packages `@nats-io/jetstream` and
 * `@nats-io/transport-node`. A sink publishes JSON, with the id as `Nats-Msg-Id`.
 */
export function jetStream(
  options: JetStreamOptions,
): SourceAdapter<JetStreamMessage> & SinkAdapter {
  const { stream, subject } = checkOptions(where, options, rules, "{ servers, stream }");
  const connections = new Connections(
    () => open(options),
    ({ nats }) => nats.close(),
  );
  const filterOf = (partition: string): string | undefined => {
    checkPartition(where, "subject", subject, partition);
    return subject === undefined ? undefined : nameFor(subject, partition);
  };
  return {
    read: (request) =>
      connections.use(`read ${request.partition}`, request.signal, ({ reader }) =>
        reader.read(filterOf(request.partition), request),
      ),
    locate: (id, { signal }) => connections.use("", signal, ({ reader }) => reader.locate(id)),
    async publish(message, signal) {
      if (subject === undefined) throw invalid(where, "a sink needs a subject");
      const to = nameFor(subject, message.key);
      // A key could otherwise end the command, or stand for other subjects.
      if (!to.split(".").every((token) => /^(?![*>]$)[^\s]+$/.test(token))) {
        return { rejected: `${JSON.stringify(to)} is not a valid subject` };
      }
      return connections.use("", signal, (link) => publish(link, stream, to, message));
    },
  };
}

async function open({ servers, stream, connection }: JetStreamOptions) {
  const [library, { connect }] = await Promise.all([
    import("@nats-io/jetstream"),
    import("@nats-io/transport-node"),
  ]).catch(missing(where, packages));
  const nats = await connect({ ...connection, servers: [servers].flat(), reconnect: false });
  const manager = await library.jetstreamManager(nats, { checkAPI: false });
  return { nats, client: manager.jetstream(), reader: new JetStreamReader(manager, stream) };
}

async function publish(
  { nats, client }: Awaited<ReturnType<typeof open>>,
  streamName: string,
  subject: string,
  { id, json }: OutgoingMessage,
): Promise<Rejection | undefined> {
  const data = Buffer.from(json);
  const bytesMax = nats.info?.max_payload ?? Infinity;
  if (data.length + id.length + streamName.length + headerBytes > bytesMax) {
    return { rejected: `the server takes messages of up to ${bytesMax} bytes` };
  }
  try {
    await client.publish(subject, data, { msgID: id, expect: { streamName } });
    return undefined;
  } catch (error) {
    const { code, message } = error as JetStream.JetStreamApiError;
    if (code === tooLargeCode) return { rejected: message };
    throw new Error(`${streamName} has not stored a message on ${subject}`, { cause: error });
  }
}
