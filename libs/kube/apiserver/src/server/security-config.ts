// The `serviceAccounts`, `oidc` and `encryption` sections of a master's configuration, and the files to reload.
import type { OidcSettings } from "@triarch/auth";
import type { EncryptionConfiguration } from "@triarch/encryption";
import type { Platform } from "@triarch/platform";
import type { AccessOptions } from "./access-config.ts";
import type { ConfigReader, Section } from "./config.ts";
import type { CredentialFiles, TlsFiles } from "./credential-reload.ts";

export interface SecurityOptions extends AccessOptions {
  /** Signs service account tokens; the same on all masters. Default: a key that only this process has. */
  readonly serviceAccountKeyPem?: string | undefined;
  /** Further keys whose tokens are accepted. */
  readonly serviceAccountVerificationKeysPem?: string | undefined;
  readonly serviceAccountIssuer?: string | undefined;
  readonly oidc?: OidcSettings | undefined;
  readonly encryption?: EncryptionConfiguration | undefined;
  /** A second EncryptionConfiguration, which is reloaded. `encryption` takes precedence for the resources that it names. */
  readonly encryptionKeysFile?: string | undefined;
}

/** Reads the sections. The TLS sections must already be validated. @throws UsageError naming the key */
export async function readSecurity(
  platform: Platform,
  reader: ConfigReader,
  root: Section,
): Promise<SecurityOptions & { readonly credentialFiles: CredentialFiles }> {
  const { keyFiles, ...serviceAccounts } = await readServiceAccounts(reader, root);
  const tlsFiles = (name: string, caKey: string): TlsFiles | undefined => {
    const given = root[name] as Section | undefined;
    if (given === undefined) return undefined;
    const path = (key: string): string => reader.resolve(reader.text(given, `${name}.${key}`));
    return { certFile: path("certFile"), keyFile: path("keyFile"), caFile: caKey in given ? path(caKey) : undefined };
  };
  return {
    ...serviceAccounts,
    ...(await readAccessIfSet(platform, reader, root, serviceAccounts.serviceAccountIssuer)),
    oidc: await readOidc(reader, root),
    ...(await readEncryption(reader, root)),
    credentialFiles: {
      api: tlsFiles("api", "clientCaFile"),
      kubeletClient: tlsFiles("kubeletClient", "caFile"),
      frontProxy: tlsFiles("frontProxy", "caFile"),
      peer: tlsFiles("peer", "caFile"),
      etcd: tlsFiles("etcd", "clientCaFile"),
      serviceAccounts: keyFiles,
    },
  };
}

/** Validation needs the API's code, which otherwise loads while the store thread starts. */
async function readAccessIfSet(
  platform: Platform,
  reader: ConfigReader,
  root: Section,
  issuer: string | undefined,
): Promise<AccessOptions> {
  if (["authentication", "authorization", "admission"].every((key) => root[key] === undefined)) return {};
  return (await import("./access-config.ts")).readAccess(platform, reader, root, issuer);
}

async function readServiceAccounts(
  reader: ConfigReader,
  root: Section,
): Promise<SecurityOptions & { readonly keyFiles: readonly string[] }> {
  if (root["serviceAccounts"] === undefined) return { keyFiles: [] };
  const given = reader.section(root, "serviceAccounts", ["keyFile", "verificationKeyFiles", "issuer"]);
  const keyFile = reader.text(given, "serviceAccounts.keyFile");
  const otherFiles = "verificationKeyFiles" in given ? reader.texts(given, "serviceAccounts.verificationKeyFiles") : [];
  const others = await Promise.all(
    otherFiles.map((file) => reader.file({ verificationKeyFiles: file }, "serviceAccounts.verificationKeyFiles")),
  );
  return {
    keyFiles: [keyFile, ...otherFiles].map((file) => reader.resolve(file)),
    serviceAccountKeyPem: await reader.file(given, "serviceAccounts.keyFile"),
    serviceAccountVerificationKeysPem: others.join("\n"),
    serviceAccountIssuer: reader.optionalText(given, "serviceAccounts.issuer"),
  };
}

async function readOidc(reader: ConfigReader, root: Section): Promise<OidcSettings | undefined> {
  if (root["oidc"] === undefined) return undefined;
  const given = reader.section(root, "oidc", [
    "issuerUrl",
    "clientId",
    "caFile",
    "usernameClaim",
    "usernamePrefix",
    "groupsClaim",
    "groupsPrefix",
    "requiredClaims",
    "signingAlgorithms",
  ]);
  const issuerUrl = reader.text(given, "oidc.issuerUrl");
  if (URL.parse(issuerUrl)?.protocol !== "https:") reader.fail("oidc.issuerUrl", "must be an https URL");
  const signingAlgorithms = "signingAlgorithms" in given ? reader.texts(given, "oidc.signingAlgorithms") : undefined;
  if (signingAlgorithms?.some((name) => !/^[REP]S(256|384|512)$/.test(name)) === true) {
    reader.fail("oidc.signingAlgorithms", "must be RS, ES or PS followed by 256, 384 or 512");
  }
  const requiredClaims = given["requiredClaims"] ?? {};
  if (!isStringMap(requiredClaims)) reader.fail("oidc.requiredClaims", "must be a map of strings");
  return {
    issuerUrl,
    clientId: reader.text(given, "oidc.clientId"),
    caPem: "caFile" in given ? await reader.file(given, "oidc.caFile") : undefined,
    usernameClaim: reader.optionalText(given, "oidc.usernameClaim"),
    usernamePrefix: reader.optionalText(given, "oidc.usernamePrefix"),
    groupsClaim: reader.optionalText(given, "oidc.groupsClaim"),
    groupsPrefix: reader.optionalText(given, "oidc.groupsPrefix"),
    requiredClaims,
    signingAlgorithms,
  };
}

async function readEncryption(reader: ConfigReader, root: Section): Promise<SecurityOptions> {
  if (root["encryption"] === undefined) return { encryption: undefined };
  const given = reader.section(root, "encryption", ["configFile", "keysFile"]);
  const read = async (key: string): Promise<EncryptionConfiguration> => {
    const content = await reader.file(given, key);
    const { parseEncryptionConfiguration } = await import("@triarch/encryption");
    try {
      return parseEncryptionConfiguration(content, reader.text(given, key));
    } catch (error) {
      return reader.fail(key, `is invalid: ${(error as Error).message}`);
    }
  };
  if (!("keysFile" in given)) return { encryption: await read("encryption.configFile") };
  await read("encryption.keysFile");
  return {
    encryption: "configFile" in given ? await read("encryption.configFile") : undefined,
    encryptionKeysFile: reader.resolve(reader.text(given, "encryption.keysFile")),
  };
}

function isStringMap(value: unknown): value is Record<string, string> {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    Object.values(value).every((item) => typeof item === "string")
  );
}
