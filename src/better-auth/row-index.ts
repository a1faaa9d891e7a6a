/** The index of the rows. It must not throw, since that would refuse the row. */
import { creationOf, marksOf } from "./marks.ts";
import { emailMark, idMark, profileOf } from "./profile.ts";
import type { Row, Table } from "./rows.ts";
import { expiryOf, termsOf } from "./terms.ts";

interface Stored {
  readonly table: { readonly value: Table | null };
  readonly row: { readonly value: Row | null };
}

/** Functions of 0.6.0 search by `term` and `expiresAt`, so the meaning of those two cannot change. */
export const rowIndex = {
  term: indexed(termsOf),
  expiresAt: indexed(expiryOf),
  mark: indexed(marksOf),
  created: indexed(creationOf),
  user: indexed((table, row) => {
    const user = profileOf(table, row);
    return user && [idMark(user.id), emailMark(user.email)];
  }),
};

function indexed<V>(valueOf: (table: Table, row: Row) => V): (stored: Stored) => V | null {
  // An import can store anything.
  return ({ table: { value: table }, row: { value: row } }) =>
    row !== null && Array.isArray(table?.guessable) ? valueOf(table, row) : null;
}
