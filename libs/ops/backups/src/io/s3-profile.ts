// Keys and the region from the environment and from AWS files. The SDK parses the files. They may also have a BOM,
// quoted values, colons, or `export NAME=value` lines.
import { join } from "node:path";
import { externalDataInterceptor, loadSharedConfigFiles } from "@smithy/core/config";
import { decodeText } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { BackupError, explaining } from "./errors.ts";
import { parseS3Location, type S3Location } from "./s3-location.ts";

export interface StaticCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface S3Profile {
  /** Undefined leaves the search to the SDK: roles, SSO, a credential process, container and instance metadata. */
  readonly credentials: StaticCredentials | undefined;
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
}

/** A literal outside Latin-1 would double the memory that the bundle's source takes. */
const quote = "[\"'\\u201c\\u201d\\u2018\\u2019]";
/** The SDK would misread these lines without an error. */
const misreadLines = [
  [/^\s*\[(?![^\]]*\](?:\s+[#;].*|\s*)$)/, "put the [profile] on a line of its own"],
  [/^\s+\w+=$/, "remove the indentation, or the empty setting"],
  [
    new RegExp(`^\\s*aws_\\w+=${quote}(?:(?!${quote}\\s+[#;]).)*\\s[#;].*${quote}`, "i"),
    "a space before # or ; begins a comment, even in quotes; pass that value in an environment variable",
  ],
] as const;

type Values = Readonly<Record<string, string | undefined>>;

/** Keys come from the given file, else the environment, else the default file. @throws BackupError */
export async function readS3Profile(
  platform: Platform,
  { url, credentialsFile, region, endpoint }: S3Location,
  env: Values,
): Promise<S3Profile> {
  const profile = env["AWS_PROFILE"] || "default";
  const optional = async (variable: string, name: string): Promise<Values> => {
    const file = env[variable] || join(platform.os.homedir(), ".aws", name);
    const content = await readUserFile(file, { platform }).catch(() => undefined);
    return content === undefined ? {} : parseProfile(file, content, profile);
  };
  const config = await optional("AWS_CONFIG_FILE", "config");
  const regionWith = (file: Values): string | undefined =>
    region ||
    env["AWS_REGION"] ||
    env["AWS_DEFAULT_REGION"] ||
    file["REGION"] ||
    file["AWS_REGION"] ||
    file["AWS_DEFAULT_REGION"] ||
    config["REGION"];
  const endpointWith = (file: Values): string | undefined => {
    const given =
      endpoint || endpointIn(env) || endpointIn(file) || file["S3.ENDPOINT_URL"] || file["ENDPOINT_URL"] || undefined;
    parseS3Location({ url, endpoint: given });
    return given;
  };
  if (credentialsFile === undefined) {
    const shared = await optional("AWS_SHARED_CREDENTIALS_FILE", "credentials");
    // The keys of a profile that assumes a role are only a step towards the real credentials.
    const assumesRole = (shared["ROLE_ARN"] ?? config["ROLE_ARN"]) !== undefined;
    const credentials = credentialsIn(unquotedValues(env)) ?? (assumesRole ? undefined : credentialsIn(shared));
    return { credentials, region: regionWith(shared), endpoint: endpointWith(shared) };
  }
  const content = await explaining("cannot read the S3 credentials", () => readUserFile(credentialsFile, { platform }));
  const given = await parseProfile(credentialsFile, content, profile);
  const credentials = credentialsIn(given);
  if (credentials !== undefined) return { credentials, region: regionWith(given), endpoint: endpointWith(given) };
  throw new BackupError(`${credentialsFile} lacks aws_access_key_id or aws_secret_access_key in [${profile}]`);
}

function endpointIn(variables: Values): string | undefined {
  return variables["AWS_ENDPOINT_URL_S3"] || variables["AWS_ENDPOINT_URL"];
}

function credentialsIn(values: Values): StaticCredentials | undefined {
  const accessKeyId = values["AWS_ACCESS_KEY_ID"] ?? "";
  const secretAccessKey = values["AWS_SECRET_ACCESS_KEY"] ?? "";
  const sessionToken = values["AWS_SESSION_TOKEN"] ?? "";
  if (accessKeyId === "" || secretAccessKey === "") return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken === "" ? {} : { sessionToken }) };
}

/** @returns the profile's values, by their names in upper case. Those that are indented under `s3 =` begin with `S3.` */
async function parseProfile(file: string, content: Uint8Array, profile: string): Promise<Values> {
  const lines = decodeText(content)
    .split("\n")
    .map((line) => line.replace(/^(\s*)(?:export\s+)?(\w+)\s*[=:]\s*/, "$1$2="))
    // The SDK drops a section whose name has a space, unless it is called a profile.
    .map((line) => (line.startsWith(`[${profile}]`) ? `[profile ${line.slice(1)}` : line));
  for (const [index, line] of lines.entries()) {
    const [, remedy] = misreadLines.find(([pattern]) => pattern.test(line)) ?? [];
    if (remedy !== undefined) throw new BackupError(`${file}, line ${index + 1}: ${remedy}`);
  }
  // The SDK takes only paths. The name is none of the user's, so that its own credential chain never sees this text.
  const name = "triarch:profile";
  externalDataInterceptor.interceptFile(name, ["[default]", ...lines].join("\n"));
  const loading = loadSharedConfigFiles({ filepath: name, configFilepath: name });
  delete externalDataInterceptor.getFileRecord()[name];
  const values = Object.entries((await loading).credentialsFile)
    .filter(([section]) => unquoted(section.replace(/^\s*profile[.\s]/, "")) === profile)
    .flatMap(([, section]) => Object.entries(section));
  return unquotedValues(Object.fromEntries(values.map(([key, value]) => [key.toUpperCase(), value])));
}

function unquotedValues(values: Values): Values {
  return Object.fromEntries(Object.entries(values).map(([name, value = ""]) => [name, unquoted(value)]));
}

function unquoted(value: string): string {
  return value.trim().replace(new RegExp(`^${quote}(.*)${quote}$`), "$1");
}
