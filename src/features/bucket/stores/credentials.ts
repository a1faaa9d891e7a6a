/** The source of the key that signs each request to S3, and the check of such a key. */
import { LatticeError } from "../../../model/error.ts";
import type { Attempt } from "./attempts.ts";
import { isWord, kindOf } from "./exchange.ts";
import type { BucketCredentials, StoreAddress } from "./store-address.ts";

const functionMs = 10_000;

/** Credentials that are safe to put in headers. */
export interface AccessKey {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface Credentials {
  get(attempt: Attempt): Promise<AccessKey>;
  /** Has a cached key replaced, because the store has rejected it. */
  forget?(): void;
  /** Aborts a renewal that is under way. */
  close?(): void;
}

/** Credentials that call `supply` for every request. */
export function suppliedCredentials(supply: NonNullable<StoreAddress["credentials"]>): Credentials {
  return {
    async get(attempt) {
      attempt.allow(functionMs, "the `credentials` function");
      let key: AccessKey | undefined;
      try {
        key = asAccessKey(await supply());
      } catch (error) {
        // The error's message is left out, because a parser's message quotes what it has read.
        const problem = `the \`credentials\` function failed with ${kindOf(error)}`;
        throw new LatticeError("unavailable", `${attempt.what}: ${problem}`);
      }
      if (key !== undefined) return key;
      throw new LatticeError(
        "unauthenticated",
        `${attempt.what}: the credentials are missing or malformed; set AWS_ACCESS_KEY_ID and ` +
          "AWS_SECRET_ACCESS_KEY, or return { accessKeyId, secretAccessKey } from `credentials`, " +
          "without spaces or line breaks. Roles of ECS and EKS work too, but not profiles or roles of EC2",
      );
    },
  };
}

/** Returns `undefined` if a part is missing or malformed. */
export function asAccessKey(
  given: Partial<Record<keyof BucketCredentials, unknown>>,
): AccessKey | undefined {
  const { accessKeyId, secretAccessKey, sessionToken = "" } = given;
  if (!isWord(accessKeyId) || !isWord(secretAccessKey)) return undefined;
  if (sessionToken === "") return { accessKeyId, secretAccessKey };
  return isWord(sessionToken) ? { accessKeyId, secretAccessKey, sessionToken } : undefined;
}
