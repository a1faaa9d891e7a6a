/**
 * Reads S3's answers, and turns its refusals into errors that say what to do. The few elements
 * needed contain only text, in which "<" is always escaped, so they are found without an XML parser.
 */
import { LatticeError, type ErrorCode } from "../../../model/error.ts";

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
  /** The credentials and the signature of the request, which no error may repeat. */
  readonly secrets: readonly string[];
}

const quotedLengthMax = 300;
const entities: Readonly<Record<string, string>> = {
  amp: "&",
  apos: "'",
  gt: ">",
  lt: "<",
  quot: '"',
};

export function textOf(answer: Answer): string {
  return new TextDecoder().decode(answer.bytes);
}

/** The texts of all XML elements of that name. */
export function elements(xml: string, name: string): string[] {
  const found = xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, "g"));
  return Array.from(found, ([, text = ""]) =>
    text.replace(/&(\w+|#\d+|#x[\da-f]+);/gi, (whole, entity: string) =>
      entity.startsWith("#")
        ? String.fromCharCode(Number(`0${entity.slice(1)}`))
        : (entities[entity] ?? whole),
    ),
  );
}

/** Whether the store itself says that the key is missing. A status of 404 alone does not. */
export function isMissingKey(answer: Answer): boolean {
  return answer.status === 404 && elements(textOf(answer), "Code")[0] === "NoSuchKey";
}

/** The error for an answer that a request did not expect. */
export function refusal(what: string, answer: Answer, region: string): LatticeError {
  const xml = textOf(answer);
  const quotable = (text: string | undefined): string =>
    text === undefined || answer.secrets.some((secret) => text.includes(secret))
      ? ""
      : text.replace(/[^ -~]+/g, " ").slice(0, quotedLengthMax);
  const code = quotable(elements(xml, "Code")[0]);
  const message = quotable(elements(xml, "Message")[0]);
  const named = quotable(answer.headers.get("x-amz-bucket-region") ?? elements(xml, "Region")[0]);
  const [errorCode, advice] = verdict(answer.status, code, named === region ? "" : named);
  const said = [answer.status, code, message && `(${message})`].filter(Boolean).join(" ");
  return new LatticeError(errorCode, `${what}: the store answered ${said}; ${advice}`);
}

type Verdict = readonly [code: ErrorCode, advice: string];

const transient: Verdict = ["unavailable", "try again later"];
const expired: Verdict = [
  "unauthenticated",
  "renew the credentials; a `credentials` function can rotate them",
];
const wrongCredentials: Verdict = [
  "unauthenticated",
  "check the access key, its secret and the session token",
];

/** What S3's error codes mean for the operator. */
const verdictsByCode: ReadonlyMap<string, Verdict> = new Map([
  ["ConditionalRequestConflict", transient],
  ["OperationAborted", transient],
  ["RequestTimeout", transient],
  // Amazon redirects for a while after a bucket was created.
  ["TemporaryRedirect", transient],
  ["ExpiredToken", expired],
  ["TokenRefreshRequired", expired],
  ["InvalidAccessKeyId", wrongCredentials],
  ["InvalidToken", wrongCredentials],
  ["SignatureDoesNotMatch", wrongCredentials],
  [
    "NoSuchBucket",
    ["failed_precondition", "create the bucket, or check its name and the endpoint"],
  ],
  ["RequestTimeTooSkewed", ["failed_precondition", "set this machine's clock to the right time"]],
  [
    "InvalidObjectState",
    ["failed_precondition", "restore the object, and keep archiving rules off this prefix"],
  ],
]);

/** What HTTP's statuses mean, where the error code says nothing more. */
const verdictsByStatus: ReadonlyMap<number, Verdict> = new Map([
  [401, wrongCredentials],
  [
    403,
    [
      "permission_denied",
      "allow s3:GetObject, s3:PutObject and s3:DeleteObject on the prefix, and s3:ListBucket on " +
        "the bucket, without which a missing object is refused too",
    ],
  ],
  [408, transient],
  [429, transient],
  [501, ["incompatible", "use a store that supports conditional writes and ListObjectsV2"]],
]);

function verdict(status: number, code: string, otherRegion: string): Verdict {
  const known = verdictsByCode.get(code) ?? verdictsByStatus.get(status);
  if (known !== undefined) return known;
  if (status >= 500) return transient;
  if (otherRegion !== "") {
    return ["failed_precondition", `the bucket is in ${otherRegion}: set AWS_REGION to that`];
  }
  if (status >= 300 && status < 400) {
    return ["failed_precondition", "redirects are not followed: check the region and the endpoint"];
  }
  return code === ""
    ? ["failed_precondition", "that is not how S3 answers: check the endpoint"]
    : ["failed_precondition", "check the region, the endpoint and the bucket's settings"];
}
