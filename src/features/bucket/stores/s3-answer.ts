/**
 * Reads S3's answers, and turns its refusals into errors that say what to do. The few elements
 * needed contain only text, in which "<" is always escaped, so they are found without an XML parser.
 */
import { LatticeError, type ErrorCode } from "../../../model/error.ts";

export interface Answer {
  /** The method of the request. */
  readonly method: string;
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
  return answer.status === 404 && codeOf(answer) === "NoSuchKey";
}

/** Whether the store has turned a request away for coming too soon. After any other 503 it may have acted. */
export function isThrottled(answer: Answer): boolean {
  return answer.status === 429 || codeOf(answer) === "SlowDown";
}

export function isRejectedKey(answer: Answer): boolean {
  return verdictsByCode.get(codeOf(answer))?.[0] === "unauthenticated";
}

/** Whether the store refuses a bucket's name in the path. Each vendor has its own code for that. */
export function wantsVirtualHost(answer: Answer): boolean {
  return (
    /SecondLevelDomain|PathStyle|VirtualHost/.test(codeOf(answer)) ||
    /(^| )virtual[ -]host/i.test(errorField(answer, "Message"))
  );
}

/** The error code in an answer, or "". */
export function codeOf(answer: Answer): string {
  return errorField(answer, "Code");
}

/** An answer's status, code and message, as far as they are safe to show. */
export function summaryOf(answer: Answer): string {
  const code = quotable(answer, codeOf(answer));
  const message = quotable(answer, errorField(answer, "Message"));
  return [answer.status, code, message && `(${message})`].filter(Boolean).join(" ");
}

/** The error for an answer that a request did not expect. */
export function refusal(what: string, answer: Answer, region: string): LatticeError {
  const named = answer.headers.get("x-amz-bucket-region") ?? errorField(answer, "Region");
  const [code, advice] =
    verdictsByCode.get(codeOf(answer)) ??
    verdictOnSettings(answer) ??
    verdictOnStatus(answer, named === region ? "" : quotable(answer, named));
  return new LatticeError(code, `${what}: the store answered ${summaryOf(answer)}; ${advice}`);
}

/** The body of a successful answer is the user's data, and is never searched for an error. */
function errorField(answer: Answer, name: string): string {
  return answer.status < 300 ? "" : (elements(textOf(answer), name)[0] ?? "");
}

function quotable({ secrets }: Answer, text: string): string {
  if (secrets.some((secret) => text.includes(secret))) return "";
  return text.replace(/[^ -~]+/g, " ").slice(0, quotedLengthMax);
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
  // The body was damaged on its way.
  ["BadDigest", transient],
  ["KMS.ThrottlingException", transient],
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
  // The store has taken a listing for the read of an object with the bucket's name.
  [
    "NoSuchKey",
    ["failed_precondition", "remove the bucket's name from the endpoint (AWS_ENDPOINT_URL)"],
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
        "the bucket, without which a missing object is refused too. If the store takes only " +
        "virtual hosts, set AWS_S3_ADDRESSING_STYLE=virtual",
    ],
  ],
  [408, transient],
  [429, transient],
  [501, ["incompatible", "use a store that supports conditional writes and ListObjectsV2"]],
]);

/** Recognizes the refusals that call for a setting, although their status suggests something else. */
function verdictOnSettings(answer: Answer): Verdict | undefined {
  const { status, method } = answer;
  const code = status === 403 ? "permission_denied" : "failed_precondition";
  if (wantsVirtualHost(answer))
    return [
      code,
      "set AWS_S3_ADDRESSING_STYLE to virtual or path, with a host name as the endpoint",
    ];
  const variables = "AWS_SERVER_SIDE_ENCRYPTION (AES256 or aws:kms) and AWS_SSE_KMS_KEY_ID";
  if ([400, 403, 501].includes(status) && /\b(encryption|kms)\b/i.test(summaryOf(answer)))
    return [code, `check ${variables}; a KMS key needs kms:GenerateDataKey and kms:Decrypt`];
  if (status === 403 && method === "PUT")
    return [
      code,
      `if a policy demands encryption, set ${variables}; otherwise allow s3:PutObject on the prefix`,
    ];
  return undefined;
}

function verdictOnStatus(answer: Answer, otherRegion: string): Verdict {
  const { status } = answer;
  const known = verdictsByStatus.get(status);
  if (known !== undefined) return known;
  if (status >= 500) return transient;
  if (otherRegion !== "") {
    return ["failed_precondition", `the bucket is in ${otherRegion}: set AWS_REGION to that`];
  }
  if (status >= 300 && status < 400) {
    return ["failed_precondition", "redirects are not followed: check the region and the endpoint"];
  }
  return codeOf(answer) === ""
    ? ["failed_precondition", "that is not how S3 answers: check the endpoint"]
    : ["failed_precondition", "check the region, the endpoint and the bucket's settings"];
}
