/**
 * All connections between this node and one process of another node: a control channel (probes,
 * gossip) and a data channel (calls, replication). The link is up while both are open. Losing
 * either ends the link, because with a control channel alone, probes would succeed on a node that
 * no call can reach.
 *
 * If both nodes dialled at once, a channel exists twice, and one duplicate is superseded. It is
 * still read for a while, because the peer may keep using it until it hears of the other one.
 */
import type { MessageChannel } from "../../transport/message-channel.ts";
import type { Message, NodeIdentity } from "../../wire/messages.ts";

export type LinkChannel = "control" | "data";

/** The age at which a link counts as established. It is longer than any dial takes. */
const oldLinkMs = 5_000;

interface ChannelSlot {
  readonly channel: MessageChannel;
  readonly dialledByUs: boolean;
}

export class PeerLink {
  readonly identity: NodeIdentity;
  readonly openedAt: number;
  /** The time of the last message on the data channel, used to detect a silent link. */
  dataHeardAt: number;
  /**
   * The time at which the link was suspected of having gone silent, or `undefined` if it is not
   * suspected.
   */
  doubtedAt: number | undefined;
  /** Whether anything was sent on the data channel since `StalledLinkDetector` last looked. */
  hasSentData = false;
  /** Whether anything arrived on the control channel since `StalledLinkDetector` last looked. */
  hasHeardControl = false;
  /** The peer has announced that it will leave. */
  goodbye = false;
  /** Whether the link has been reported as up (`linkUp`), and not yet as down. */
  announced = false;
  /** What the data channel has brought before the link was up at this end, when no answer could leave. */
  readonly early: Message[] = [];
  readonly #slots = new Map<LinkChannel, ChannelSlot>();
  readonly #lingering = new Set<MessageChannel>();

  constructor(identity: NodeIdentity, now: number) {
    this.identity = identity;
    this.openedAt = now;
    this.dataHeardAt = now;
  }

  get isUp(): boolean {
    return this.#slots.size === 2;
  }

  /**
   * Whether the link has been open for longer than any dial takes. A new dial from the peer then
   * means that the peer has lost this link, not that both sides dialled at once.
   */
  isOld(now: number): boolean {
    return this.announced && now - this.openedAt >= oldLinkMs;
  }

  get data(): MessageChannel | undefined {
    return this.#slots.get("data")?.channel;
  }

  slot(kind: LinkChannel): ChannelSlot | undefined {
    return this.#slots.get(kind);
  }

  set(kind: LinkChannel, channel: MessageChannel, dialledByUs: boolean): void {
    // Only the receiver can tell a slow channel from a stalled one, and its `StalledLinkDetector` does.
    channel.bePatient();
    this.#slots.set(kind, { channel, dialledByUs });
  }

  /** Removes a channel from the link, and returns the role that it had. */
  clear(kind: LinkChannel, channel: MessageChannel): "current" | "lingering" | "unknown" {
    if (this.#lingering.delete(channel)) return "lingering";
    if (this.#slots.get(kind)?.channel !== channel) return "unknown";
    this.#slots.delete(kind);
    return "current";
  }

  /** Marks a channel as superseded: it is read until it closes, but no longer written to. */
  linger(channel: MessageChannel): void {
    this.#lingering.add(channel);
  }

  /**
   * Whether the link accepts messages from this channel: it is either the current one, or
   * superseded but still being read.
   */
  reads(kind: LinkChannel, channel: MessageChannel): boolean {
    return this.#slots.get(kind)?.channel === channel || this.#lingering.has(channel);
  }

  /**
   * Sends a message on one of the link's channels, if that channel exists.
   * @throws LatticeError `too_large`, `invalid_argument` for a message that cannot be encoded
   */
  send(kind: LinkChannel, message: Message): void {
    if (kind === "data") this.hasSentData = true;
    this.#slots.get(kind)?.channel.send(message);
  }

  /**
   * Asks the peer to send something on the data channel. The request takes both channels: on the
   * control channel it overtakes any backlog, and on the data channel it shows the peer that this
   * direction works.
   */
  askForEcho(): void {
    this.send("control", { type: "echo", reply: false });
    this.send("data", { type: "echo", reply: false });
  }

  /** Answers an echo request on the data channel, and on the channel that brought the request. */
  echo(askedOn: LinkChannel): void {
    if (askedOn === "control") this.send("control", { type: "echo", reply: true });
    if (this.isUp) this.send("data", { type: "echo", reply: true });
  }

  /** Closes all of the link's channels gracefully. */
  close(code: number, reason: string): void {
    for (const channel of this.#channels()) channel.close(code, reason);
  }

  terminate(): void {
    for (const channel of this.#channels()) channel.terminate();
  }

  #channels(): MessageChannel[] {
    return [...[...this.#slots.values()].map(({ channel }) => channel), ...this.#lingering];
  }
}
