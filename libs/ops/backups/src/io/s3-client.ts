// Configures the SDK's client: endpoint, region, credentials, CAs and proxy.
import { S3Client } from "@aws-sdk/client-s3";
import { decodeText } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import { outboundAgent } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { BackupError, explaining } from "./errors.ts";
import type { S3Location } from "./s3-location.ts";
import { readS3Profile } from "./s3-profile.ts";
import { s3Retries, S3Transport } from "./s3-transport.ts";

const regionDefault = "us-east-1";
/** Other S3 clients send everything to the proxy unless NO_PROXY names it; only this machine itself is exempt here. */
const alwaysDirect = ["localhost", "127.0.0.1", "::1"];

/** Sends no request to the bucket. @throws BackupError */
export async function createS3Client(
  platform: Platform,
  location: S3Location,
  env: NodeJS.ProcessEnv,
): Promise<S3Client> {
  const { credentials, region, endpoint } = await readS3Profile(platform, location, env);
  const agent = {
    env,
    alwaysDirect,
    extraCa: await extraCertificates(platform, location.caFile ?? env["AWS_CA_BUNDLE"]),
  };
  const isInstance = credentials === undefined && endpoint === undefined;
  const client = new S3Client({
    ...(credentials === undefined ? {} : { credentials }),
    region: region ?? (isInstance ? await instanceRegion() : regionDefault),
    // The mode `auto` would query instance metadata.
    defaultsMode: "standard",
    maxAttempts: 3,
    retryStrategy: s3Retries(platform),
    ...(endpoint === undefined ? { followRegionRedirects: true } : { endpoint }),
    forcePathStyle: location.addressing === undefined ? endpoint !== undefined : location.addressing === "path",
    // Many compatible servers lack the newer checksums; all of them verify Content-MD5.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: new S3Transport(platform, {
      http: outboundAgent("http:", { ...agent, platform }),
      https: outboundAgent("https:", { ...agent, platform }),
    }),
  });
  await client.config.credentials().catch((cause: unknown) => {
    client.destroy();
    const remedy = "pass --s3-credentials-file, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or attach a role";
    throw new BackupError(`no S3 credentials (${remedy}): ${cause instanceof Error ? cause.message : ""}`, { cause });
  });
  return client;
}

/** Without a region of its own, a client takes that of the EC2 instance. */
async function instanceRegion(): Promise<string> {
  const client = new S3Client({ defaultsMode: "standard" });
  try {
    return await client.config.region();
  } catch {
    return regionDefault;
  } finally {
    client.destroy();
  }
}

async function extraCertificates(platform: Platform, file: string | undefined): Promise<readonly string[]> {
  if (file === undefined || file === "") return [];
  const text = decodeText(await explaining("cannot read the S3 CA file", () => readUserFile(file, { platform })));
  if (text.includes("-----BEGIN CERTIFICATE-----")) return [text];
  throw new BackupError(`${file} contains no PEM certificate; convert it with openssl x509 -inform der`);
}
