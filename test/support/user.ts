import type { Principal } from "../../src/model/principal.ts";

/** The grants of an ordinary user, who may use all functions but not search or operate. */
export const userGrants = [{ may: ["call", "query", "watch"] }] as const;

export function userNamed(id: string): Principal {
  return { id, grants: userGrants };
}

/** What nodes with `auth` need in order to link. */
export const clusterSecret = "the-secret-of-a-cluster-that-lives-for-one-test";
