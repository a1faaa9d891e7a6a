/** Where a bucket is, and how to sign in to it. */
export interface StoreAddress {
  /**
   * `s3://bucket`, `s3://bucket/prefix` or `file:///path`. The bucket must exist. A folder's parent must
   * exist, and the first write creates the folder.
   */
  url: string;
  /**
   * The address of an S3-compatible store, such as `https://ACCOUNT.r2.cloudflarestorage.com`,
   * without the bucket's name.
   * @default `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or else Amazon S3
   */
  endpoint?: string | undefined;
  /**
   * The bucket's region.
   * @default `AWS_REGION`, `AWS_DEFAULT_REGION`, or else `us-east-1`
   */
  region?: string | undefined;
  /**
   * Returns the current credentials. It is called before every request, so it should cache what is
   * costly to get. If it throws or takes more than 10 s, the bucket counts as unreachable.
   * @default `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`, or else the role
   * that ECS or EKS names in the environment
   */
  credentials?: (() => BucketCredentials | Promise<BucketCredentials>) | undefined;
}

/** An access key for an S3-compatible store. */
export interface BucketCredentials {
  /** The key's public name. */
  accessKeyId: string;
  /** The key's secret, which signs requests and is never sent. */
  secretAccessKey: string;
  /** The token that comes with temporary credentials. */
  sessionToken?: string | undefined;
}
