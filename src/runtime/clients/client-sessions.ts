/**
 * Manages the clients of this node. Each has one connection, over which it makes calls and receives
 * the routing table and its changes. Its other messages are passed to feature modules, such as
 * watches. A client that has stopped reading is disconnected.
 */
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { Principal } from "../../model/principal.ts";
import type { Timer } from "../../platform/platform.ts";
import type { MessageChannel, MessageHandlers } from "../../transport/message-channel.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { encodeTable, type EncodedTable } from "../../wire/codecs/encoded-table.ts";
import {
  callerFeature,
  credentialsFeature,
  noCookiesFeature,
  type CallMessage,
  type FailureMessage,
  type HelloMessage,
  type Message,
  type ReplyMessage,
  type TableMessage,
  type WelcomeMessage,
} from "../../wire/messages.ts";
import type { HookLists } from "../hooks.ts";
import { anybody, ofNodes, type Access } from "./access.ts";
import { ClientLogin } from "./client-login.ts";
import { failureOf } from "../calls/served-call.ts";
import type { Routes } from "../cluster/routes.ts";
import { ConnectionCalls, type ConnectionServices } from "./connection-calls.ts";
import type { ConnectedClient } from "./connected-client.ts";
import { announceLargeFrames } from "./large-frames.ts";
import { noBytes } from "../../model/empty.ts";

/**
 * The maximum number of bytes queued for a slow client before changes are replaced by a single
 * resync.
 */
export const slowClientResyncBytes = 4 * 1024 * 1024;

/** Changes to the routing table within this time are sent to each client as one message. */
const tableDebounceMs = 20;

export interface ClientSessionsOptions extends ConnectionServices {
  readonly routes: Routes;
  readonly access: Access;
  readonly hooks: Pick<HookLists, "onMessage" | "onConnection">;
  /** Whether the node accepts clients yet. */
  isOpen(): boolean;
  welcome(hello: HelloMessage): WelcomeMessage;
}

interface Session extends ConnectedClient {
  principal: Principal;
  readonly channel: MessageChannel;
  readonly inFlight: ConnectionCalls;
  /** The client's caller id, if its hello stated one. */
  readonly caller: string | undefined;
  /** The time at which the client was last asked for an echo, to check that it is alive. */
  askedAt: number;
  hasAnswered: boolean;
}

export class ClientSessions {
  readonly #options: ClientSessionsOptions;
  readonly #sessions = new Map<number, Session>();
  /** The sessions that have not been told the cluster's time yet. */
  readonly #untimed = new Set<Session>();
  readonly #byCaller = new Map<string, readonly Session[]>();
  /** The full routing table as last sent, with its cached encoding. */
  #whole: { readonly table: TableMessage; readonly encoded: EncodedTable } | undefined;
  /** For each unanswered call of `serveOne`, a function that ends it. */
  readonly #singles = new Set<() => void>();
  #lastLink = 0;
  #tableTimer: Timer | undefined;
  #isLeaving = false;
  #isClosed = false;

  constructor(options: ClientSessionsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#sessions.size;
  }

  /**
   * Tells new clients the cluster's time, once this node knows it. A client without it cannot fix the end
   * of a call, so a retry after a long sleep could outlast the call's record.
   */
  tellTime(): void {
    const { caller } = this.#options;
    if (this.#untimed.size === 0 || !caller.knowsTime) return;
    const time = caller.endAfter(0);
    for (const { channel } of this.#untimed) channel.send({ type: "time", time });
    this.#untimed.clear();
  }

  get callsInFlight(): number {
    let count = this.#singles.size;
    for (const { inFlight } of this.#sessions.values()) count += inFlight.count;
    return count;
  }

  /**
   * Whether a client is connected and still answers pings. Pings are needed because a connection
   * can die unnoticed.
   * @param patienceMs how long the client has to answer the ping that an earlier check sent
   */
  isConnected(caller: string, principal: string, patienceMs: number): boolean {
    const now = this.#options.platform.clock.now();
    return (this.#byCaller.get(caller) ?? []).some((session) => {
      if (session.principal.id !== principal) return false;
      if (now - session.askedAt < patienceMs) return true;
      if (!session.hasAnswered) return false;
      session.askedAt = now;
      session.hasAnswered = false;
      session.channel.send({ type: "echo", reply: false });
      return true;
    });
  }

  /** @throws LatticeError `unavailable` if clients should turn to another node */
  checkAccepting(): void {
    const isLeaving = this.#isLeaving || this.#isClosed;
    if (!isLeaving && this.#options.isOpen()) return;
    const why = isLeaving ? "is leaving" : "has just started";
    throw new LatticeError("unavailable", `${this.#options.self} ${why}`);
  }

  /** Serves one call of a client that has no connection. Its caller name is not checked. */
  serveOne(call: CallMessage, principal: Principal): Promise<ReplyMessage | FailureMessage> {
    const { self } = this.#options;
    return new Promise((resolve) => {
      const send = (answer: Message): undefined => {
        this.#singles.delete(end);
        resolve(withoutInnerRefusal(answer) as ReplyMessage | FailureMessage);
      };
      const end = (): void => {
        const error = new LatticeError("unavailable", `${self} has left`, { indeterminate: true });
        send(failureOf(call.id, error, self));
        inFlight.close();
      };
      const inFlight = new ConnectionCalls({
        node: "",
        services: this.#options,
        send,
        hasRoom: () => true,
        caller: call.metadata.caller,
      });
      inFlight.principal = principal;
      this.#singles.add(end);
      inFlight.serve(call);
    });
  }

  #file({ caller }: Session, change: (sessions: readonly Session[]) => readonly Session[]): void {
    if (caller === undefined) return;
    const sessions = change(this.#byCaller.get(caller) ?? []);
    if (sessions.length === 0) this.#byCaller.delete(caller);
    else this.#byCaller.set(caller, sessions);
  }

  /**
   * Authenticates a new client, then welcomes or refuses it.
   * @param known called once the client is authenticated
   */
  accept(
    channel: MessageChannel,
    hello: HelloMessage,
    known: () => void,
  ): MessageHandlers | undefined {
    const { access, platform } = this.#options;
    if (access.isOpen && !hello.features.includes(credentialsFeature)) {
      known();
      return this.#admit(channel, hello, anybody);
    }
    let session: Session | undefined;
    return new ClientLogin(
      {
        access,
        platform,
        channel,
        admitted: (principal) => {
          known();
          return this.#admit(channel, hello, principal, (made) => (session = made));
        },
        renewed: (principal) => {
          if (session !== undefined) become(session, principal);
        },
      },
      hello,
    );
  }

  #admit(
    channel: MessageChannel,
    hello: HelloMessage,
    principal: Principal,
    made?: (session: Session) => void,
  ): MessageHandlers | undefined {
    const { self } = this.#options;
    if (this.#sessions.size >= limits.connectionsMax) {
      const message = `${self} has ${limits.connectionsMax} connections: try another node`;
      channel.send({ type: "refused", code: "overloaded", message });
      channel.close(closeCodes.refused, "overloaded");
      return undefined;
    }
    if (this.#isLeaving) {
      channel.send({ type: "refused", code: "leaving", message: `${self} is leaving` });
      channel.close(closeCodes.refused, "leaving");
      return undefined;
    }
    if (!this.#options.isOpen()) {
      const message = `${self} has just started, and finds out who leads: try again`;
      channel.send({ type: "refused", code: "not_ready", message });
      channel.close(closeCodes.refused, "not ready");
      return undefined;
    }
    const link = ++this.#lastLink;
    const session: Session = {
      principal,
      link,
      channel,
      caller: hello.features
        .find((one) => one.startsWith(callerFeature))
        ?.slice(callerFeature.length),
      askedAt: -Infinity,
      hasAnswered: true,
      inFlight: new ConnectionCalls({
        node: "",
        services: this.#options,
        send: (message) => write(session, message),
        hasRoom: () => channel.hasRoom(),
      }),
    };
    become(session, principal);
    made?.(session);
    this.#sessions.set(link, session);
    this.#file(session, (others) => [...others, session]);
    channel.send(namingUser(this.#options.welcome(hello), principal, channel));
    channel.become({ incoming: "from-client", outgoing: "to-client" });
    this.#untimed.add(session);
    this.tellTime();
    channel.sendTable(this.#wholeTable());
    announceLargeFrames(channel);
    return {
      calls: (messages) => {
        session.inFlight.serveAll(messages);
      },
      message: (message) => {
        this.#received(session, message);
      },
      closed: () => {
        this.#end(session);
      },
      drain: () => {
        session.inFlight.drained();
        this.#tell(session, "drained");
      },
    };
  }

  /**
   * Sends a client a message other than an answer. Returns an error if the message cannot be
   * encoded.
   */
  push(link: number, message: Message): LatticeError | undefined {
    const session = this.#sessions.get(link);
    return session && write(session, message);
  }

  /** Whether a client's connection is open and has room for more messages. */
  hasRoom(link: number): boolean {
    const bufferedBytes = this.#sessions.get(link)?.channel.bufferedBytes ?? Infinity;
    return bufferedBytes < slowClientResyncBytes;
  }

  /**
   * Tells clients that this node is leaving, so that they send further calls elsewhere, and refuses
   * new clients.
   */
  announceLeaving(): void {
    this.#isLeaving = true;
    for (const { channel } of this.#sessions.values()) {
      channel.send({ type: "goodbye", reason: "leaving" });
    }
  }

  /** Schedules an update of the clients' routing tables, after owners or primaries have changed. */
  tableChanged(): void {
    if (this.#tableTimer !== undefined || this.#isClosed) return;
    this.#tableTimer = this.#options.platform.timers.after(tableDebounceMs, () => {
      this.#tableTimer = undefined;
      // New clients get the whole table.
      if (this.#sessions.size === 0) return;
      const delta = this.#options.routes.takeDelta();
      if (delta === undefined) return;
      const encoded = encodeTable(delta);
      for (const { channel } of this.#sessions.values()) channel.sendTable(encoded);
    });
  }

  /**
   * Returns the encoded routing table. It is cached, because many clients reconnect together after
   * a failure.
   */
  #wholeTable(): EncodedTable {
    const table = this.#options.routes.full();
    if (this.#whole?.table !== table) this.#whole = { table, encoded: encodeTable(table) };
    return this.#whole.encoded;
  }

  close(): void {
    this.#isClosed = true;
    this.#tableTimer?.cancel();
    for (const end of this.#singles) end();
    for (const session of [...this.#sessions.values()]) {
      if (!this.#isLeaving) session.channel.send({ type: "goodbye", reason: "leaving" });
      session.channel.close(closeCodes.goingAway, "leaving");
    }
  }

  #received(session: Session, message: Message): void {
    switch (message.type) {
      case "call":
        session.inFlight.serve(message);
        return;
      case "cancel":
        session.inFlight.cancel(message.id);
        return;
      case "inspect":
        session.inFlight.inspect(message);
        return;
      case "echo":
        if (message.reply) session.hasAnswered = true;
        else session.channel.send({ type: "echo", reply: true });
        return;
      case "goodbye":
        return;
      default:
        if (this.#options.hooks.onMessage.some((take) => take(session, message))) return;
        session.channel.close(closeCodes.malformed, `clients do not send ${message.type}`);
    }
  }

  #end(session: Session): void {
    this.#sessions.delete(session.link);
    this.#untimed.delete(session);
    this.#file(session, (all) => all.filter((other) => other !== session));
    session.inFlight.close();
    this.#tell(session, "closed");
  }

  #tell(session: Session, event: "drained" | "closed"): void {
    for (const onConnection of this.#options.hooks.onConnection) onConnection(session, event);
  }
}

function become(session: Session, principal: Principal): void {
  session.principal = principal;
  session.inFlight.principal = principal;
  session.channel.principal = principal.id;
}

/** Sends a message, and returns a `LatticeError` instead of throwing it. */
function write({ channel, principal }: Session, message: Message): LatticeError | undefined {
  try {
    channel.send(principal === ofNodes ? message : withoutInnerRefusal(message));
    return undefined;
  } catch (error) {
    if (error instanceof LatticeError) return error;
    throw error;
  }
}

/** Takes from a `handler_error` the refusal that has caused it, which only code on the nodes may see. */
function withoutInnerRefusal(message: Message): Message {
  if (message.type === "failure" && message.code === "handler_error")
    return { ...message, data: noBytes };
  if (message.type !== "watch-end" || message.code !== "handler_error") return message;
  const { data: _, ...rest } = message;
  return rest;
}

/** Adds to a welcome who the client is, and whether a cookie could have decided that. */
function namingUser(
  welcome: WelcomeMessage,
  { id }: Principal,
  { origin: { headers = {} } }: MessageChannel,
): WelcomeMessage {
  if (id === "") return welcome;
  const features = [...welcome.features, ...(headers["cookie"] ? [] : [noCookiesFeature])];
  return { ...welcome, features, principal: id };
}
