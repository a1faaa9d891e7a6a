/** The connector adapter for NATS JetStream. Reading is implemented in `jet-stream-reader.ts`. */
import { unescape } from "node:querystring";
import type * as JetStream from "@nats-io/jetstream";
import { checkOptions, hidden, invalid, isRecord } from "../../definition/checks/options.ts";
import type { OutgoingMessage, Rejection, SinkAdapter, SourceAdapter } from "../adapter.ts";
import { packedBy } from "../kept-message.ts";
import { Connections } from "./connections.ts";
import type { JetStreamMessage } from "./jet-stream-message.ts";
import { JetStreamReader } from "./jet-stream-reader.ts";
import {
  checkPartition,
  isText,
  missing,
  nonEmpty,
  nameByKey,
  nameFor,
  preload,
  type NameByKey,
} from "./options.ts";

export interface JetStreamOptions {
  /**
   * One or more server addresses, such as `nats://host:4222`. `tls://` requires TLS.
   * `user:password@` or `token@` logs in.
   */
  readonly servers: string | readonly string[];
  /** The name of an existing stream. For a source, its retention policy must be `limits`. */
  readonly stream: string;
  /** The subject that a source reads, which may have wildcards, or that a sink publishes to. */
  readonly subject?: NameByKey | undefined;
  /**
   * Lets a source continue when messages were removed from the middle of the stream.
   * @default false
   */
  readonly allowGaps?: boolean | undefined;
  /** The JetStream domain of the stream, if it is reached through a leaf node. */
  readonly domain?: string | undefined;
  /** Further options for `connect` of `@nats-io/transport-node`, such as `token` or `tls`. */
  readonly connection?: Readonly<Record<string, unknown>> | undefined;
}

type Link = Awaited<ReturnType<typeof open>>;

const where = "jetStream";
const rules = {
  servers: {
    default: null,
    got: hidden,
    wanted: 'an address such as "nats://127.0.0.1:4222", or a list of them',
    accepts: (value: unknown): value is JetStreamOptions["servers"] =>
      [value].flat().length > 0 && [value].flat().every(isText),
  },
  stream: { default: null, wanted: "the name of a stream", accepts: isText },
  subject: nameByKey,
  allowGaps: { wanted: "true or false", accepts: (value: unknown) => typeof value === "boolean" },
  domain: { wanted: "the name of a JetStream domain", accepts: isText },
  connection: { wanted: "an object", accepts: isRecord, got: hidden },
};
const packages = "@nats-io/jetstream @nats-io/transport-node";
/** JetStream's error code for a message that exceeds the stream's `max_msg_size`. */
const tooLargeCode = 10_054;
/** The bytes reserved for headers when a message is checked against the server's size limit. */
const headerBytes = 128;

/**
 * A JetStream stream, as a source's `from` or a sink's `to`. It needs the packages
 * `@nats-io/jetstream` and `@nats-io/transport-node`. A sink publishes JSON, with the id as
 * `Nats-Msg-Id`.
 * @throws LatticeError `invalid_argument` for an invalid option
 */
export function jetStream(
  options: JetStreamOptions,
): SourceAdapter<JetStreamMessage> & SinkAdapter {
  const { stream, subject } = checkOptions(where, options, rules, "{ servers, stream }");
  preload(load);
  const connections = new Connections(
    () => open(options),
    ({ nats }) => nats.close(),
  );
  const filterOf = (partition: string): string | undefined => {
    checkPartition(where, "subject", subject, partition);
    return subject === undefined ? undefined : nameFor(subject, partition);
  };
  return {
    ...packedBy({ pack, unpack }),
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

async function load() {
  try {
    return [
      nonEmpty(await import("@nats-io/jetstream")),
      nonEmpty(await import("@nats-io/transport-node")),
    ] as const;
  } catch (cause) {
    throw missing(where, packages, cause);
  }
}

async function open({ servers, stream, allowGaps = false, domain, connection }: JetStreamOptions) {
  const [library, { connect }] = await load();
  // The client ignores the scheme and the credentials of an address.
  const addresses = [servers].flat().map(partsOf);
  const needsTls = addresses.some(({ scheme }) => scheme === "tls");
  const nats = await connect({
    ...addresses.find(({ login }) => login !== undefined)?.login,
    ...connection,
    ...(needsTls && !isRecord(connection?.["tls"]) && { tls: {} }),
    servers: addresses.map(({ host }) => host),
    reconnect: false,
  });
  const manager = await library.jetstreamManager(nats, {
    checkAPI: false,
    ...(domain !== undefined && { domain }),
  });
  const reader = new JetStreamReader(manager, {
    stream,
    allowGaps,
    messageBytesMax: nats.info!.max_payload,
  });
  return { nats, manager, client: manager.jetstream(), reader };
}

/**
 * Splits a server address into scheme, host and login. Unlike `URL`, this takes addresses without a
 * scheme, and passwords that are not escaped.
 */
function partsOf(address: string) {
  const [, scheme, user, pass, host] = /^(?:(\w+):\/\/)?(?:([^:]*)(?::(.*))?@)?(.*)$/s.exec(
    address.trim(),
  )!;
  const name = unescape(user ?? "");
  const login = pass === undefined ? { token: name } : { user: name, pass: unescape(pass) };
  return {
    scheme: scheme?.toLowerCase(),
    host: host!,
    login: user === undefined ? undefined : login,
  };
}

async function publish(
  { nats, manager, client }: Link,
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
    const ack = await client.publish(subject, data, { msgID: id, expect: { streamName } });
    if (!ack.duplicate) return undefined;
    // If the earlier message is gone, or this user may not read it, the id is all there is to go by.
    const earlier = await manager.streams
      .getMessage(streamName, { seq: ack.seq })
      .catch(() => null);
    if (earlier === null || (earlier.subject === subject && data.equals(earlier.data)))
      return undefined;
    return { rejected: `${streamName} has a different message with the same id, at ${ack.seq}` };
  } catch (error) {
    const { code, name, message } = error as JetStream.JetStreamApiError;
    if (code === tooLargeCode) return { rejected: message };
    // The client gives this name to any message that nobody listens for.
    if (name === "JetStreamNotEnabled") {
      throw invalid(
        where,
        `no stream takes the subject ${subject}: check that ${streamName} is up and lists it`,
      );
    }
    throw new Error(`${streamName} has not stored a message on ${subject}`, { cause: error });
  }
}

type Packed = Pick<JetStreamMessage, "subject" | "sequence" | "headers" | "data">;

function pack({ subject, sequence, headers, data }: JetStreamMessage): Packed {
  return { subject, sequence, headers, data: new Uint8Array(data) };
}

function unpack(packed: Packed): JetStreamMessage {
  const text = (): string => new TextDecoder().decode(packed.data);
  return { ...packed, text, json: () => JSON.parse(text()) as unknown };
}
