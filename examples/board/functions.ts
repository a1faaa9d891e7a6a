/** Cards in three lists, of which the middle one has a limit. */
import { crdt, defineFunction } from "latticework";

export interface Card {
  readonly id: string;
  readonly title: string;
}

const board = defineFunction({
  state: { planned: crdt.list<Card>(), doing: crdt.list<Card>(), done: crdt.list<Card>() },
  documents: { read: true, write: true },
  onEdit({ before, after }) {
    const count = (cards: readonly Card[]): number => new Set(cards.map(({ id }) => id)).size;
    return (
      count(after.doing) <= Math.max(3, count(before.doing)) ||
      "Finish something first: three at a time."
    );
  },
});

export const functions = { board };
export type Functions = typeof functions;
