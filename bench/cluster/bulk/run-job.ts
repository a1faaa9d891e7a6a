// run-job.ts
import type { Client } from "latticework/client";
import type { job, Statement } from "./bulk.ts";

// await runJob(client, "ticket-17", { owner: "ann", change: { owner: "bob" } });
export async function runJob(
  client: Client<{ job: typeof job }>,
  id: string,
  statement: Statement,
) {
  await client.get("job", id).start(statement);
  for await (const progress of client.get("job", id).watch("progress"))
    if (progress.status === "done") return progress;
  throw new Error(`the client was closed, but the job ${id} goes on`);
}
