/** The browser of `write-together.ts`. */
import { connect } from "latticework/client";
import type { Functions } from "../../support/documents/functions.ts";
import { typePiece } from "../../support/documents/typing.ts";

export async function openWriter(address: string, key: string) {
  const client = await connect<Functions>({ nodes: [address], direct: false });
  const document = await client.open("page", key);
  return {
    type: (piece: string, draw: number) => typePiece(document.state.body, piece, draw),
    text: () => document.state.body.toJSON(),
  };
}

Object.assign(globalThis, { openWriter });
