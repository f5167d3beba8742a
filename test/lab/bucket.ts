// An S3 server on a lab's router, with the bucket `backups`.
import { join } from "node:path";
import { publicGateway, type SystemdLab } from "@triarch/lab";
import { credentials, startSeaweed } from "../recovery/seaweed.ts";
import { until } from "../support/until.ts";

/** It ends with the lab. @returns its endpoint */
export async function startBucket({ folder, router }: SystemdLab): Promise<string> {
  const { endpoint } = await startSeaweed(join(folder, "bucket"), publicGateway, router.enter);
  const create = `curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user "$1" -X PUT \
    -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" "$2/backups"`;
  const user = `${credentials.accessKeyId}:${credentials.secretAccessKey}`;
  await until("the bucket", 120_000, () => router.run(create, user, endpoint));
  return endpoint;
}
