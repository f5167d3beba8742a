// The --s3-* flags.
import { resolve } from "node:path";
import type { S3Location } from "@triarch/backups";
import { OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";

export interface S3Options {
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly s3CredentialsFile?: string | undefined;
  readonly s3CaFile?: string | undefined;
  readonly s3Addressing?: S3Location["addressing"];
}

/** Combines a URL with the flags. @param kept supplies the values of omitted flags, before the environment does */
export function s3Location(
  url: string,
  options: S3Options,
  { platform, kept = {} }: WithPlatform & { readonly kept?: Partial<S3Location> | undefined },
): S3Location {
  const { s3Endpoint, s3Region, s3CredentialsFile, s3CaFile, s3Addressing } = options;
  // The environment is resolved here, because the servers that follow a schedule have a different one.
  const env = kept.url === undefined ? platform.process.env : {};
  const path = (given: string | undefined, old: string | undefined): string | undefined =>
    given === undefined ? old : given && resolve(given);
  return {
    url,
    endpoint: (s3Endpoint ?? kept.endpoint ?? (env["AWS_ENDPOINT_URL_S3"] || env["AWS_ENDPOINT_URL"])) || undefined,
    region: (s3Region ?? kept.region ?? (env["AWS_REGION"] || env["AWS_DEFAULT_REGION"])) || undefined,
    credentialsFile: path(s3CredentialsFile, kept.credentialsFile) || undefined,
    caFile: path(s3CaFile, kept.caFile) || undefined,
    addressing: s3Addressing ?? kept.addressing,
  };
}

/** Splits the URL of an object into its folder and its name. */
export function s3Object(
  url: string,
  options: S3Options,
  { platform }: WithPlatform,
): { readonly location: S3Location; readonly name: string } {
  const [, folder, name] = /^(s3:\/\/.+)\/([^/]+)$/.exec(url) ?? [];
  if (folder !== undefined && name !== undefined) return { location: s3Location(folder, options, { platform }), name };
  throw new OperationError("notFound", `${url} names no object`, {
    remedy: "use s3://BUCKET/PATH/NAME, or pass --latest; `triarch snapshot list --s3-url` shows the names",
  });
}
