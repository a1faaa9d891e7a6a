/** Reads the filter and the page of a request for tasks. */
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { denial } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { TaskPlace, TaskQuery } from "../../node/reports/task-list.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { taskStatuses, tasksPageMax } from "../../views/task-views.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { limitOf } from "./page-limit.ts";

/** @throws LatticeError `invalid_argument`; `permission_denied` for a key that may not be listed */
export function taskQueryOf(node: LatticeNode, request: AdmittedRequest): TaskQuery {
  const { principal } = request;
  const target = request.path.slice(1).join("/");
  if (target.includes("/") && !new Visibility(principal, node.registry).seesName(target)) {
    const { functionName, key } = splitEntityName(target);
    throw denial(principal, "list", functionName, key);
  }
  const given = Object.fromEntries(new URLSearchParams(request.query));
  const { name, status, olderThanMs, newerThanMs, after = "", limit } = given;
  const statuses = status?.split(",") ?? taskStatuses;
  checkKnownNames("tasks", "status", statuses, taskStatuses);
  const now = node.parts.clusterNow();
  return {
    principal,
    target,
    name,
    statuses,
    started: [
      newerThanMs === undefined ? 0 : now - ageOf(newerThanMs),
      olderThanMs === undefined ? Number.MAX_SAFE_INTEGER : now - ageOf(olderThanMs),
    ],
    after: after === "" ? undefined : placeOf(after),
    limit: limitOf(limit, tasksPageMax),
  };
}

export function cursorOf({ startedAt, token }: TaskPlace): string {
  return `${startedAt}-${token}`;
}

function placeOf(cursor: string): TaskPlace {
  const [, startedAt, token] = /^(\d{1,16})-(.+)$/.exec(cursor) ?? [];
  if (token !== undefined) return { startedAt: Number(startedAt), token };
  throw new LatticeError(
    "invalid_argument",
    "'after' must be the value of 'next' from an earlier page",
  );
}

function ageOf(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new LatticeError("invalid_argument", "olderThanMs and newerThanMs take whole milliseconds");
}
