/** What operators are told before and when they forget a node while `mayLoseDecisions` is set. */
export const lostDecisionsWarning =
  "Some keys have lost most of their owners, so a transaction that was committing may be left half " +
  "done. Bring one of those nodes back if you can; otherwise check the keys that were in use, or " +
  "restore a backup.";
