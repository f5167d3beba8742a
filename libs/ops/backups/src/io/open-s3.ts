import type { Abortable, WithPlatform } from "@triarch/platform";
import type { S3Folder } from "./s3-folder.ts";
import type { S3Location } from "./s3-location.ts";

/** Loads the S3 client and reads the credentials; sends no request. @param signal aborts all later requests */
export async function openS3Folder(
  location: S3Location,
  { platform, signal }: WithPlatform & Abortable,
): Promise<S3Folder> {
  return (await import("./s3-folder.ts")).S3Folder.open(platform, location, signal);
}
