// Where objects are in S3-compatible storage.
import { BackupError } from "./errors.ts";

export const s3Addressings = ["path", "virtual"] as const;

/** Contains no secret, so it can be stored with a schedule. */
export interface S3Location {
  /** `s3://BUCKET[/PREFIX]` */
  readonly url: string;
  /** Default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, `endpoint_url` beside the keys, then AWS itself. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** In the format of ~/.aws/credentials. */
  readonly credentialsFile?: string | undefined;
  /** Trusted in addition to the system's CAs. Default: AWS_CA_BUNDLE. */
  readonly caFile?: string | undefined;
  /** Default: `path` with an endpoint, `virtual` on AWS. */
  readonly addressing?: (typeof s3Addressings)[number] | undefined;
}

/** Whether a command-line argument names S3 rather than a file. */
export function isS3Url(location: string): boolean {
  return location.startsWith("s3://");
}

/** The prefix is empty or ends in a slash. @throws BackupError for an invalid URL or endpoint */
export function parseS3Location({ url, endpoint }: S3Location): { readonly bucket: string; readonly prefix: string } {
  const [, bucket, path] = /^s3:\/\/([\w.-]+)(?:\/(.*?)\/?)?$/.exec(url) ?? [];
  if (bucket === undefined) throw new BackupError(`"${url}" is not of the form s3://BUCKET/PATH`);
  if (endpoint !== undefined && !/^https?:$/.test(URL.parse(endpoint)?.protocol ?? "")) {
    throw new BackupError(`the S3 endpoint "${endpoint}" must be an http:// or https:// URL`);
  }
  return { bucket, prefix: path ? `${path}/` : "" };
}
