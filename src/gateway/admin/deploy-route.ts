/**
 * The routes that deploy and roll back code, and their permission checks:
 *
 *   POST /admin/deploy?file=functions.ts     the body is a bundle
 *          &trialMs=…                        how long one node tries it first
 *          &force                            deploy whatever the checks of the keys and of `auth` find
 *   POST /admin/check-deploy?file=…          the same, but it only reports
 *   POST /admin/rollback?to=3                without `to`, one release back
 *          &force                            whatever the check of `auth` finds
 *          &id=…                             a repeated request creates no second release
 *          &by=…                             the author, if there is no `auth`
 */
import { codeFunction } from "../../features/deploy/code-store.ts";
import type { Deployed, DeployOptions, Deploys } from "../../features/deploy/deploys.ts";
import type { Order } from "../../features/deploy/releases.ts";
import type { CheckProgress, Impact } from "../../model/deploy-impact.ts";
import { LatticeError, withDetails } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { isGranted } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { HttpRequest } from "../../transport/http.ts";
import { isLoopbackAddress, isLoopbackHostHeader } from "../../transport/loopback.ts";
import { hasRelayHeader } from "../../transport/node/port-policy.ts";
import { credentialsOf, demand, type AdmittedRequest } from "../authorization.ts";
import { secretHolder } from "./secret-proof.ts";
import { hostOfPeer } from "../../transport/address.ts";

const nameLengthMax = 256;
/**
 * The longest time for which one node may try out new code before the others load it. The deploy
 * request stays open meanwhile, and HTTP clients would not wait much longer.
 */
const trialMsMax = 120_000;

export async function deploy(node: LatticeNode, request: AdmittedRequest): Promise<Deployed> {
  const deploys = demandDeploy(node, request);
  const source = await request.http.readBody(limits.bundleBytesMax);
  const file = wordOf(request, "file") ?? "";
  const [order, options] = [orderOf(node, request), optionsOf(request)];
  try {
    return shownTo(request, await deploys.deploy(order, file, source, options));
  } catch (error) {
    if (!(error instanceof LatticeError) || error.data === undefined) throw error;
    throw withDetails(error, { data: shownTo(request, error.data as Surveyed) });
  }
}

type Surveyed = Pick<CheckProgress, "impact">;

export async function checkDeploy(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<AsyncIterable<CheckProgress>> {
  const deploys = demandDeploy(node, request);
  const source = await request.http.readBody(limits.bundleBytesMax);
  const steps = await deploys.check(wordOf(request, "file") ?? "", source, optionsOf(request));
  return (async function* () {
    for await (const step of steps) yield shownTo(request, step);
  })();
}

/**
 * Removes what the principal may not read, because the output of deploys ends up in build logs.
 * States and error messages need `operate`, as an export does. For keys, `list` is enough.
 */
function shownTo<T extends Surveyed>({ principal }: AdmittedRequest, answer: T): T {
  if (isGranted(principal, "operate")) return answer;
  const shown = (one: Impact): Impact => ({
    ...one,
    findings: one.findings.map((finding) => ({
      ...finding,
      examples: finding.examples
        .filter(({ key }) => isGranted(principal, "list", one.function, key))
        .map(({ key }) => ({ key })),
    })),
  });
  return { ...answer, ...(answer.impact && { impact: answer.impact.map(shown) }) };
}

function optionsOf(request: AdmittedRequest): DeployOptions {
  const force = new URLSearchParams(request.query).has("force");
  // No `auth` can lock out whoever has the cluster's secret.
  const isChecked = !force && request.principal !== secretHolder;
  const caller = isChecked ? credentialsOf(request.http) : undefined;
  return { trialMs: trialMsOf(request), force, caller };
}

function trialMsOf(request: AdmittedRequest): number | undefined {
  const word = wordOf(request, "trialMs");
  if (word === undefined) return undefined;
  if (Number(word) >= 0 && Number(word) <= trialMsMax) return Number(word);
  throw new LatticeError("invalid_argument", `a trial lasts from 0 to ${trialMsMax / 1_000} s`);
}

export async function rollBack(node: LatticeNode, request: AdmittedRequest): Promise<Deployed> {
  const deploys = demandDeploy(node, request);
  const to = wordOf(request, "to");
  if (to !== undefined && !/^\d{1,15}$/.test(to)) {
    const message = "a release is named by its number, which latticework status shows";
    throw new LatticeError("invalid_argument", message);
  }
  const number = to === undefined ? undefined : Number(to);
  const { caller } = optionsOf(request);
  return shownTo(request, await deploys.rollBack(orderOf(node, request), number, caller));
}

/**
 * Checks for permission to deploy if `functionName` is the internal function whose keys store
 * deployed code. Call it before importing, restoring or deleting a key.
 * @returns whether the key holds code
 */
export function demandForKey(
  node: LatticeNode,
  request: AdmittedRequest,
  functionName: unknown,
): boolean {
  if (functionName !== codeFunction) return false;
  try {
    if (!node.registry.has(codeFunction)) demandDeploy(node, request);
    return true;
  } catch (error) {
    const { code, message } = error as LatticeError;
    const way = "state restore --no-code leaves it out";
    throw new LatticeError(code, `this is deployed code (${way}), and ${message}`);
  }
}

/**
 * Checks that the request may deploy code and that the node accepts deploys.
 * @throws LatticeError `permission_denied`, `failed_precondition`
 */
function demandDeploy(node: LatticeNode, request: AdmittedRequest): Deploys {
  demand(request, "deploy");
  const { headers } = request.http;
  // Browsers send cookies along, and reach this machine's loopback for any site.
  if ("origin" in headers || "sec-fetch-site" in headers) {
    throw new LatticeError("permission_denied", "a web page may not deploy code");
  }
  if (node.access.isOpen && !isOfThisMachine(request.http)) {
    const message =
      "without the option auth, code can only be deployed from the node's machine, and not through a proxy";
    throw new LatticeError("permission_denied", message);
  }
  if (node.deploys !== undefined) return node.deploys;
  const message = `${node.identity.id} does not accept deploys: start the nodes with --accept-deploys`;
  throw new LatticeError("failed_precondition", message);
}

function isOfThisMachine(request: HttpRequest): boolean {
  const { remoteAddress, headers } = request;
  const isNamed = isLoopbackHostHeader(String(headers["host"]));
  return isLoopbackAddress(hostOfPeer(remoteAddress)) && isNamed && !showsProxy(request);
}

/**
 * Whether a request appears to have passed through a proxy. By default nginx adds no forwarding
 * header, so this also looks for HTTP/1.0, and for a `Connection` header other than the keep-alive
 * that `fetch` sends. A proxy that changes nothing cannot be detected.
 */
function showsProxy({ headers, httpVersion }: HttpRequest): boolean {
  if (hasRelayHeader(headers) || "x-real-ip" in headers || "x-forwarded-proto" in headers)
    return true;
  const connection = String(headers["connection"]).toLowerCase();
  const isFetch = "sec-fetch-mode" in headers;
  return (
    httpVersion === "1.0" || connection === "upgrade" || (isFetch && connection !== "keep-alive")
  );
}

function orderOf({ parts }: LatticeNode, request: AdmittedRequest): Order {
  return {
    id: wordOf(request, "id") ?? parts.foundation.platform.ids.unique(),
    by: request.principal.id || (wordOf(request, "by") ?? ""),
  };
}

function wordOf({ query }: AdmittedRequest, name: string): string | undefined {
  const word = new URLSearchParams(query).get(name) ?? "";
  return word === "" ? undefined : word.slice(0, nameLengthMax);
}
