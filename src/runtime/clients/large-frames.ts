/** Announces large frames to a client, so that it does not take a slow download for a dead link. */
import type { MessageChannel } from "../../transport/message-channel.ts";
import { LinkEncoder } from "../../wire/codecs/link-codec.ts";
import { nodeFrameLimits } from "../../wire/codecs/node-codecs.ts";
import { slowLinkBytesPerSecond } from "../../wire/messages.ts";

/** Announcements hold no names, so one encoder serves all connections. */
const encoder = new LinkEncoder(nodeFrameLimits);
encoder.become("to-client");

/** Begins the announcements on a channel whose welcome has been written. */
export function announceLargeFrames(channel: MessageChannel): void {
  // Nothing may come before the welcome.
  channel.flush();
  channel.preface = announcementOf;
}

function announcementOf({ length }: Uint8Array): Uint8Array | undefined {
  if (length <= slowLinkBytesPerSecond) return undefined;
  encoder.write({ type: "large", bytes: length });
  return encoder.take();
}
