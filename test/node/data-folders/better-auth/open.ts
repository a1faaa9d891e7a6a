/** Opens a sample of Better Auth's rows, and checks that today's adapter can use each of them. */
import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import type { AuthHost } from "latticework/better-auth";
import { adapterWithPlans, plan } from "./plan.ts";
import { ann, authOn, type Visit } from "./site.ts";

/** The releases that have a sample. */
export const sampleNames = ["0.6.0", "0.7.0", "0.8.0", "0.9.0"];

/** Copies a sample. Its session and its verification expire, so the test's clock is set to a minute after it was written. */
export async function copySample(t: TestContext, name: string) {
  const folder = await mkdtemp(path.join(tmpdir(), "better-auth-sample-"));
  t.after(() => rm(folder, { recursive: true }));
  await cp(path.join(import.meta.dirname, name), folder, { recursive: true });
  const visit = JSON.parse(await readFile(path.join(folder, "visit.json"), "utf8")) as Visit;
  t.mock.timers.enable({ apis: ["Date"], now: visit.endedAt + 60_000 });
  return { folder, visit: { ...visit, hasPlan: !["0.6.0", "0.7.0"].includes(name) } };
}

export async function assertRowsWork(
  host: AuthHost,
  visit: Visit & { readonly hasPlan: boolean },
): Promise<void> {
  const { api, $context } = authOn(host);
  const { adapter } = await $context;
  const stored = await api.getSession({ headers: new Headers({ cookie: visit.cookie }) });
  assert.equal(stored?.user.id, visit.userId);
  assert.equal((await api.signInEmail({ body: ann })).user.id, visit.userId);
  const [user] = await adapterWithPlans(host).findMany<{ plan: unknown }>({ model: "user" });
  assert.deepEqual(user!.plan, visit.hasPlan ? plan : null);

  // Outside a transaction the adapter does not search first, so only the stored claims refuse these.
  const { id: _id, ...session } = stored.session;
  for (const copy of [
    { model: "user", data: { name: "Another Ann", email: ann.email } },
    { model: "session", data: session },
  ])
    await assert.rejects(adapter.create<object>(copy), { code: "already_exists" });

  const reset = { body: { token: visit.resetToken, newPassword: "a new password" } };
  assert.deepEqual(await api.resetPassword(reset), { status: true });
  await assert.rejects(api.resetPassword(reset), { status: "BAD_REQUEST" });
}
