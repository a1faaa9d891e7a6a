/**
 * A transport whose user speaks an older protocol version with everybody, as one of an earlier release does:
 * the hellos that it sends and gets offer nothing newer.
 */
import { messageCodes } from "../../../src/wire/message-codes.ts";
import type { Transport } from "../../../src/transport/transport.ts";

/** The frame's length begins here, after the frame version and the message's code. */
const lengthAt = 2;

export function speakVersion(version: number, transport: Transport): Transport {
  return {
    dial(address, handlers, options) {
      const connection = transport.dial(address, handlers, options);
      const send = connection.send.bind(connection);
      connection.send = (frame) => {
        send(offering(version, frame));
      };
      return connection;
    },
    listen(options, accept) {
      return transport.listen(options, (connection) => {
        const handlers = accept(connection);
        return {
          ...handlers,
          frame: (frame) => {
            handlers.frame(offering(version, frame));
          },
        };
      });
    },
  };
}

function offering(version: number, frame: Uint8Array): Uint8Array {
  if (frame[1] !== messageCodes.hello) return frame;
  const changed = frame.slice();
  const lengthEndsAt = frame.findIndex((byte, at) => at >= lengthAt && byte < 0x80);
  // The lowest and the highest version follow, each in one byte.
  changed[lengthEndsAt + 2] = version;
  return changed;
}
