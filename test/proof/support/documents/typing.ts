/** Types as people do: key by key, at a cursor that stays where it is while others write. */
import * as Y from "yjs";

/** A place between two pieces, which all end with ">"; often the very beginning, so that writers meet. */
export function boundaryIn(text: string, draw: number): number {
  return text.lastIndexOf(">", Math.floor((2 * draw - 1) * text.length)) + 1;
}

export async function typePiece(text: Y.Text, piece: string, draw: number): Promise<void> {
  let index = boundaryIn(text.toJSON(), draw);
  for (const key of piece) {
    text.insert(index, key);
    const cursor = Y.createRelativePositionFromTypeIndex(text, index + 1, -1);
    await new Promise((resolve) => setTimeout(resolve, 2));
    index = Y.createAbsolutePositionFromRelativePosition(cursor, text.doc!)!.index;
  }
}
