// Where objects are in S3-compatible storage, and the credentials for it.
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { decodeText } from "@triarch/base";
import { BackupError, explaining } from "./errors.ts";

/** Contains no secret, so it can be stored with a schedule. */
export interface S3Location {
  /** `s3://BUCKET[/PREFIX]` */
  readonly url: string;
  /** Default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, then AWS itself. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** In the format of ~/.aws/credentials. */
  readonly credentialsFile?: string | undefined;
}

interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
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

/** From the given file, else the environment, else the default file. Instance metadata is never queried. */
export async function s3Credentials({ credentialsFile }: S3Location, env: NodeJS.ProcessEnv): Promise<Credentials> {
  const fromEnvironment = credentialsFile === undefined ? credentialsIn(env) : undefined;
  if (fromEnvironment !== undefined) return fromEnvironment;
  const file = credentialsFile ?? env["AWS_SHARED_CREDENTIALS_FILE"] ?? join(homedir(), ".aws", "credentials");
  const missing = "no S3 credentials (pass --s3-credentials-file, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)";
  const profile = env["AWS_PROFILE"] ?? "default";
  const found = credentialsIn(profileOf(decodeText(await explaining(missing, () => readFile(file))), profile));
  if (found !== undefined) return found;
  throw new BackupError(`${file} lacks aws_access_key_id or aws_secret_access_key in [${profile}]`);
}

function credentialsIn(values: NodeJS.ProcessEnv): Credentials | undefined {
  const {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  } = values;
  if (!accessKeyId || !secretAccessKey) return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) };
}

function profileOf(text: string, profile: string): NodeJS.ProcessEnv {
  const values: NodeJS.ProcessEnv = {};
  let section = "default";
  for (const line of text.split("\n")) {
    section = /^\s*\[(.*)\]/.exec(line)?.[1]?.trim() ?? section;
    const [, key, value] = /^\s*(\w+)\s*=\s*(\S+)/.exec(line) ?? [];
    if (key !== undefined && section === profile) values[key.toUpperCase()] = value;
  }
  return values;
}
