/**
 * Asks for the temporary key of the role that ECS or EKS names in the environment. It follows the
 * "container" and "web identity" providers of the AWS SDKs and Tools Reference Guide. Each is one
 * unsigned request, for which Amazon's own packages would bring in the core of its SDK.
 */
import { readFile } from "node:fs/promises";
import { LatticeError } from "../../../model/error.ts";
import { parseUrl } from "../../../model/parse-url.ts";
import { parseIsoTime } from "../../../platform/iso-time.ts";
import { amazonHost } from "./amazon-host.ts";
import type { Attempt } from "./attempts.ts";
import { asAccessKey, type AccessKey } from "./credentials.ts";
import { exchange, kindOf } from "./exchange.ts";
import { codeOf, elements, summaryOf, textOf, type Answer } from "./s3-answer.ts";
import { variable } from "./variable.ts";

const ecsAgent = "169.254.170.2";
/** Besides loopback, only the agents of ECS and of EKS Pod Identity are asked without TLS. */
const agents = [ecsAgent, "169.254.170.23", "[fd00:ec2::23]"];
const loopback = /^(localhost|\[::1\]|127(\.\d+){3})$/;
const tokenFileMs = 10_000;
/**
 * These errors have the status 400, but Amazon's SDKs retry them: timeouts, the many names of
 * throttling, and an identity provider that STS cannot reach.
 */
const transientCodes =
  /^(RequestTimeout|RequestLimitExceeded|TooManyRequests|SlowDown|IDPCommunicationError)|Throttl/;
/** STS gives this error for a wrong token, but also while it cannot fetch the key of the token's issuer. */
const doubtfulToken = "InvalidIdentityToken";

export interface RoleKey {
  readonly key: AccessKey;
  /** When the key expires, on the wall clock, if its issuer has said so. */
  readonly expiresAt: number | undefined;
}

export type Role = (attempt: Attempt) => Promise<RoleKey>;

/**
 * Returns the role that the environment names, if any, without making a request.
 * @throws LatticeError `invalid_argument` for a bad address
 */
export function roleFromEnvironment(region: string): Role | undefined {
  return webIdentityRole(region) ?? containerRole();
}

function webIdentityRole(region: string): Role | undefined {
  const file = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
  const arn = variable("AWS_ROLE_ARN");
  if (file === undefined || arn === undefined) return undefined;
  const endpoint = variable("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL");
  const url = httpUrl(endpoint ?? `https://${amazonHost("sts", region)}`);
  if (url === undefined)
    throw new LatticeError("invalid_argument", "AWS_ENDPOINT_URL_STS must be an HTTP(S) address");
  return async (attempt) => {
    const token = await readToken(attempt, file);
    const form = new URLSearchParams({
      Action: "AssumeRoleWithWebIdentity",
      Version: "2011-06-15",
      RoleArn: arn,
      RoleSessionName: variable("AWS_ROLE_SESSION_NAME") ?? "latticework",
      WebIdentityToken: token,
    });
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    const body = new TextEncoder().encode(form.toString());
    const answer = await exchange(attempt, { method: "POST", url, headers, body }, [token]);
    const advice = "check AWS_ROLE_ARN, the role's trust policy and AWS_ENDPOINT_URL_STS";
    const field = (name: string): unknown => elements(textOf(answer), name)[0];
    return keyIn(field, "SessionToken") ?? refuse(attempt, url, answer, advice);
  };
}

function containerRole(): Role | undefined {
  const relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const full = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  const address = relative === undefined ? full : `http://${ecsAgent}${relative}`;
  if (address === undefined) return undefined;
  const url = httpUrl(address);
  if (url === undefined || !maySendToken(url)) {
    const rule =
      relative === undefined
        ? "AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS, or name loopback or the agent of ECS or EKS"
        : "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with a slash";
    throw new LatticeError("invalid_argument", rule);
  }
  return async (attempt) => {
    const file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const token =
      file === undefined
        ? variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        : await readToken(attempt, file);
    if (/[^ -~]/.test(token ?? "")) {
      const problem = "the container's authorization token must be one line of ASCII";
      throw new LatticeError("unauthenticated", `${attempt.what}: ${problem}`);
    }
    const headers: Record<string, string> = token === undefined ? {} : { authorization: token };
    const answer = await exchange(attempt, { method: "GET", url, headers }, Object.values(headers));
    const advice = "check the role of the task or the pod, and the AWS_CONTAINER_ variables";
    const field = (name: string): unknown => jsonField(textOf(answer), name);
    return keyIn(field, "Token") ?? refuse(attempt, url, answer, advice);
  };
}

function httpUrl(address: string): URL | undefined {
  return /^https?:\/\/[^@/]+(\/|$)/i.test(address) ? parseUrl(address) : undefined;
}

function maySendToken({ protocol, hostname }: URL): boolean {
  return protocol === "https:" || agents.includes(hostname) || loopback.test(hostname);
}

/** The platform replaces a token's file now and then, so it is read for every renewal. */
async function readToken(attempt: Attempt, file: string): Promise<string> {
  attempt.allow(tokenFileMs, file);
  try {
    return (await readFile(file, "utf8")).trim();
  } catch (error) {
    const problem = `${file} cannot be read (${kindOf(error)}); mount the token for this user`;
    throw new LatticeError("unauthenticated", `${attempt.what}: ${problem}`);
  }
}

function jsonField(text: string, name: string): unknown {
  try {
    return (JSON.parse(text) as Record<string, unknown>)[name];
  } catch {
    return undefined;
  }
}

function keyIn(field: (name: string) => unknown, tokenName: string): RoleKey | undefined {
  const key = asAccessKey({
    accessKeyId: field("AccessKeyId"),
    secretAccessKey: field("SecretAccessKey"),
    sessionToken: field(tokenName),
  });
  return key && { key, expiresAt: parseIsoTime(String(field("Expiration"))) };
}

function refuse({ what }: Attempt, { host }: URL, answer: Answer, advice: string): never {
  const { status } = answer;
  const problem = `${what}: ${host} answered ${summaryOf(answer)} without a key`;
  const code = codeOf(answer);
  if (code === doubtfulToken) {
    const check = "check that IAM knows the cluster's OIDC provider and the token's audience";
    throw new LatticeError("unavailable", `${problem}; if this lasts, ${check}`);
  }
  throw status === 408 || status === 429 || status >= 500 || transientCodes.test(code)
    ? new LatticeError("unavailable", `${problem}; try again later`)
    : new LatticeError("unauthenticated", `${problem}; ${advice}`);
}
