// book.ts
import type { Task } from "latticework";

export async function book(task: Task, seat: string) {
  await task.call("reserve", "reserve", seat);
  try {
    await task.step(
      "charge",
      async ({ idempotencyKey, signal }) => {
        const headers = { "idempotency-key": idempotencyKey };
        const response = await fetch("https://pay.example/charges", {
          method: "POST",
          headers,
          body: seat,
          signal,
        });
        if (response.status === 402) task.fail("failed_precondition", "the card was declined");
        if (!response.ok) throw response;
      },
      {
        concurrency: { group: "payments", limit: 20 },
        retry(error) {
          if (!(error instanceof Response)) return true;
          if (error.status === 429) return Number(error.headers.get("retry-after")) * 1_000;
          return error.status >= 500;
        },
      },
    );
  } catch (error) {
    await task.call("undo", "release", seat);
    throw error;
  }
}
