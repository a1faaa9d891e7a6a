/** All that replication needs to know about the contents of a fork's commits. */
import { conflictsOf } from "./conflicts.ts";
import { describe } from "./logged-commit.ts";
import { rebase } from "./rebase.ts";

export const forkRules = { describe, rebase, conflictsOf };
