/** What backups hold since 0.4.0: a table, unique values, and keys in two versions. Never edit it, nor them. */
import * as migrations from "../../node/data-folders/migrations/functions.ts";
import * as tables from "../../node/data-folders/tables/functions.ts";
import * as unique from "../../node/data-folders/unique/functions.ts";

export const functions = {
  ...tables.functionsThat(),
  ...unique.functionsThat(),
  ...migrations.functionsThat({ isOpen: true }),
};
