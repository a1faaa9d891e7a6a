/** The field of type `json` that Ann has in the samples from 0.8.0 on. Never edit it. */
import { latticeworkAdapter, type AuthHost } from "latticework/better-auth";

const endsAt = new Date("2030-01-02T03:04:05.678Z");
export const plan = { note: endsAt.toISOString(), trial: { endsAt } };

export function adapterWithPlans(host: AuthHost) {
  const additionalFields = { plan: { type: "json", required: false } } as const;
  return latticeworkAdapter(host)({ user: { additionalFields } });
}
