// The `serviceAccounts`, `oidc` and `encryption` sections of a server's configuration, and the files to reload.
import type { OidcSettings } from "@triarch/auth";
import type { EncryptionConfiguration } from "@triarch/encryption";
import { messageOf } from "@triarch/base";
import type { AccessOptions } from "./access-options.ts";
import type { ServerConfig } from "./config-schema.ts";
import type { ConfigSource } from "./config-source.ts";
import type { CredentialFiles, TlsFiles } from "./credential-reload.ts";

export interface SecurityOptions extends Partial<AccessOptions> {
  /** Signs service account tokens; the same on all servers. Default: a key that only this process has. */
  readonly serviceAccountKeyPem?: string | undefined;
  /** Further keys whose tokens are accepted. */
  readonly serviceAccountVerificationKeysPem?: string | undefined;
  readonly serviceAccountIssuer?: string | undefined;
  readonly oidc?: OidcSettings | undefined;
  readonly encryption?: EncryptionConfiguration | undefined;
  /** A second EncryptionConfiguration, which is reloaded. `encryption` takes precedence for the resources that it names. */
  readonly encryptionKeysFile?: string | undefined;
}

interface TlsSection {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile?: string | undefined;
  readonly clientCaFile?: string | undefined;
}

/** @throws UsageError naming the key */
export async function readSecurity(
  source: ConfigSource,
  config: ServerConfig,
): Promise<SecurityOptions & { readonly credentialFiles: CredentialFiles }> {
  const { serviceAccounts, oidc, encryption } = config;
  const tlsFiles = (section: TlsSection | undefined): TlsFiles | undefined => {
    if (section === undefined) return undefined;
    const { certFile, keyFile, clientCaFile, caFile = clientCaFile } = section;
    return {
      certFile: source.resolve(certFile),
      keyFile: source.resolve(keyFile),
      caFile: caFile && source.resolve(caFile),
    };
  };
  const keyFiles =
    serviceAccounts === undefined ? [] : [serviceAccounts.keyFile, ...(serviceAccounts.verificationKeyFiles ?? [])];
  return {
    ...(serviceAccounts && (await readServiceAccounts(source, serviceAccounts))),
    ...(await readAccessIfSet(source, config)),
    oidc: oidc && (await readOidc(source, oidc)),
    ...(encryption === undefined ? { encryption: undefined } : await readEncryption(source, encryption)),
    credentialFiles: {
      api: tlsFiles(config.api),
      kubeletClient: tlsFiles(config.kubeletClient),
      frontProxy: tlsFiles(config.frontProxy),
      peer: tlsFiles(config.peer),
      etcd: tlsFiles(config.etcd),
      serviceAccounts: keyFiles.map((file) => source.resolve(file)),
    },
  };
}

/** Validation needs the API's code, which otherwise loads while the store thread starts. */
async function readAccessIfSet(source: ConfigSource, config: ServerConfig): Promise<Partial<AccessOptions>> {
  if ((config.authentication ?? config.authorization ?? config.admission) === undefined) return {};
  return (await import("./access-config.ts")).readAccess(source, config);
}

async function readServiceAccounts(
  source: ConfigSource,
  { keyFile, verificationKeyFiles = [], issuer }: NonNullable<ServerConfig["serviceAccounts"]>,
): Promise<SecurityOptions> {
  const others = verificationKeyFiles.map((file) => source.read("serviceAccounts.verificationKeyFiles", file));
  return {
    serviceAccountVerificationKeysPem: (await Promise.all(others)).join("\n"),
    serviceAccountKeyPem: await source.read("serviceAccounts.keyFile", keyFile),
    serviceAccountIssuer: issuer,
  };
}

async function readOidc(
  source: ConfigSource,
  { caFile, ...settings }: NonNullable<ServerConfig["oidc"]>,
): Promise<OidcSettings> {
  return { ...settings, caPem: caFile && (await source.read("oidc.caFile", caFile)) };
}

async function readEncryption(
  source: ConfigSource,
  { configFile, keysFile }: NonNullable<ServerConfig["encryption"]>,
): Promise<SecurityOptions> {
  const read = async (key: string, file: string): Promise<EncryptionConfiguration> => {
    const content = await source.read(key, file);
    const { parseEncryptionConfiguration } = await import("@triarch/encryption");
    try {
      return parseEncryptionConfiguration(content, file);
    } catch (error) {
      return source.fail(key, `is invalid: ${messageOf(error)}`);
    }
  };
  if ((configFile ?? keysFile) === undefined) source.fail("encryption.configFile", "is missing; add it");
  if (keysFile !== undefined) await read("encryption.keysFile", keysFile);
  return {
    encryption: configFile === undefined ? undefined : await read("encryption.configFile", configFile),
    encryptionKeysFile: keysFile && source.resolve(keysFile),
  };
}
