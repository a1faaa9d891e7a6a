/** The codecs for clients, without the code that only nodes need. */
import { assert } from "../../model/assert.ts";
import { clientLimits } from "../../model/client-limits.ts";
import { readFailure, readReply, writeCall } from "./call-codec.ts";
import type { FrameLimits } from "./link-codec.ts";
import { sharedLayouts, tableOf } from "./message-codecs.ts";

const clientCodecs = tableOf({
  ...sharedLayouts,
  call: { write: writeCall, read: notOfClients },
  reply: { write: notOfClients, read: readReply },
  failure: { write: notOfClients, read: readFailure },
});

export const clientFrameLimits: FrameLimits = {
  maxFrameBytes: clientLimits.nodeFrameBytesMax,
  afterWelcome: "to-client",
  codecs: clientCodecs,
};

/**
 * A placeholder for the codecs that only nodes need. It is never called, because client connections
 * do not allow those messages.
 */
function notOfClients(): never {
  assert(false, "a client used a codec of nodes");
}
