// announce.ts
import type { TaskContext } from "latticework";

export async function announce(task: TaskContext, seconds: number) {
  await task.sleep("last votes", seconds * 1_000);
  const result = await task.call("close");
  await task.step("post", async (step) => {
    const response = await fetch(process.env["CHAT_URL"] ?? "http://127.0.0.1:8080", {
      method: "POST",
      headers: { "idempotency-key": step.idempotencyKey },
      body: JSON.stringify(result),
      signal: step.signal,
    });
    if (!response.ok) throw new Error(`the chat answered ${response.status}`);
  });
}
