/**
 * Earlier states of keys, from the cluster's bucket. A time means the newest instant at or before it.
 *
 *   GET  /admin/past/cart/alice?at=TIME      the key's state as it was
 *   POST /admin/rewind/cart/alice?to=TIME    gives the key that state again
 *          &as=cart/copy                     writes it to this empty key instead
 *   GET  /admin/last-change/cart/alice       the instant that saved the key's last change
 *          ?at=TIME or ?before=TIME          the last up to that time, or before it
 */
import { valueToJson } from "../../codec/value-json.ts";
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import type { Key, KeyAtTime } from "../../features/bucket/past/commands.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { parseIsoTime } from "../../platform/iso-time.ts";
import { Entity } from "../../state/entity.ts";
import { plainOf } from "../../state/plain.ts";
import {
  clockHeader,
  type LastChange,
  type PastView,
  type Rewound,
} from "../../views/bucket-views.ts";
import { demand, type AdmittedRequest } from "../authorization.ts";

/**
 * Returns a key's state at an earlier time, in the form that watchers get: unwritten fields have
 * their initial values, and a table shows only its size.
 * @throws LatticeError `permission_denied` without the `operate` grant, as an export does
 */
export async function pastOf(node: LatticeNode, request: AdmittedRequest): Promise<PastView> {
  demand(request, "operate");
  const wanted = wantedBy(request, "at", []);
  const { entry, ...instant } = await node.bucket.stateAt(wanted);
  if (entry === undefined) return instant;
  const empty = Entity.create(entityName(wanted.functionName, wanted.key));
  const initial = plainOf(empty, node.registry.find(wanted.functionName).shape);
  return { ...instant, state: valueToJson({ ...initial, ...entry.state } as Value) };
}

/** @throws LatticeError as `pastOf` does */
export function lastChangeOf(node: LatticeNode, request: AdmittedRequest): Promise<LastChange> {
  demand(request, "operate");
  const parameters = new URLSearchParams(request.query);
  if (parameters.size === 0) return node.bucket.lastChange(keyOf(request));
  const isBefore = parameters.has("before");
  return node.bucket.lastChange(wantedBy(request, isBefore ? "before" : "at", []), isBefore);
}

/** Rewinds or forks a key. @throws LatticeError as `BucketCommands.rewind` does */
export async function rewind(node: LatticeNode, request: AdmittedRequest): Promise<Rewound> {
  const wanted = wantedBy(request, "to", ["as"]);
  const { functionName } = wanted;
  const as = new URLSearchParams(request.query).get("as");
  if (as === null) return node.bucket.rewind(wanted);
  // A fork shows the state to whoever may read the new key, so it takes all grants of an export.
  demand(request, "observe");
  if (!as.startsWith(`${functionName}/`)) {
    const message =
      "the parameter 'as' must name a key of the same function, such as cart/copy for cart/alice";
    throw new LatticeError("invalid_argument", message);
  }
  return node.bucket.rewind(wanted, as.slice(functionName.length + 1));
}

/** Unknown parameters are refused, because a misspelled `as` would overwrite the original. */
function wantedBy(
  request: AdmittedRequest,
  timeName: string,
  otherNames: readonly string[],
): KeyAtTime {
  const parameters = new URLSearchParams(request.query);
  checkKnownNames("the request", "option", [...parameters.keys()], [timeName, ...otherNames]);
  const time = parseIsoTime(parameters.get(timeName) ?? "");
  const callerNow = parseIsoTime(String(request.http.headers[clockHeader]));
  if (time !== undefined) return { ...keyOf(request), time, callerNow };
  const example = `?${timeName}=2026-12-28T10:15Z, with %2B for a plus sign`;
  throw new LatticeError("invalid_argument", `add a time with its zone, such as ${example}`);
}

function keyOf({ path }: AdmittedRequest): Key {
  const [functionName = "", ...key] = path.slice(1).join("/").split("/");
  return { functionName, key: key.join("/") };
}
