// Reads a server's YAML configuration file: its name, addresses, certificates and options. Every error names the
// offending key.
import { parsePortRange } from "@triarch/apimachinery";
import { parseTokenFile } from "@triarch/auth";
import { messageOf } from "@triarch/base";
import { parseYaml, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { parseListenAddress, UsageError } from "../usage-error.ts";
import { serverConfig, type ServerConfig } from "./config-schema.ts";
import { ConfigSource, readNamed } from "./config-source.ts";
import type { ServerOptions } from "./server.ts";
import { readSecurity } from "./security-config.ts";
import { readStoreTuning } from "./store-config.ts";

const auditDefaults = { sizeMegabytesMax: 100, backupsMax: 10 };

/** Reads the file and the files that it refers to. @throws UsageError, or Error if a file cannot be read */
export async function readConfig(platform: Platform, file: string): Promise<Omit<ServerOptions, "logLevels">> {
  const config = parseConfig(await readNamed(platform, file, "--config"), file);
  const source = new ConfigSource(platform, file);
  const { name, clusterToken, clusterId, api, manifestsDir } = config;
  const { controller = "none", args = [], image } = config.ingress ?? {};
  const initialCluster = Object.entries(config.initialCluster).map(([member, { id, peerUrl, clientUrl }]) => ({
    name: member,
    id,
    peerUrl,
    clientUrl,
  }));
  const join = config.join === "existing";
  if (join && (clusterId === undefined || initialCluster.some(({ id }) => id === undefined)))
    source.fail("join", "existing needs clusterId, and an id for each member");
  return {
    name,
    dataDir: source.resolve(config.dataDir),
    clusterToken,
    initialCluster,
    clusterId,
    join,
    listen: api.listen.map((address) => parseListenAddress(address, "api.listen")),
    advertise: api.advertise === undefined ? undefined : parseListenAddress(api.advertise, "api.advertise"),
    tokens:
      api.tokenFile === undefined
        ? []
        : parseTokenFile(await source.read("api.tokenFile", api.tokenFile), api.tokenFile),
    ...(await readApiCertificates(source, config)),
    ...(await readStorePorts(source, config)),
    serviceCidr: config.serviceCidr,
    nodePorts: config.nodePorts && {
      nodePortRange: parsePortRange(config.nodePorts.range),
      reservedNodePorts: config.nodePorts.reserved,
    },
    defaultTolerationSeconds: config.defaultTolerationSeconds,
    seatsTotal: config.flowControl?.seatsTotal,
    audit: config.audit && (await readAudit(source, config.audit)),
    manifests: {
      directory: manifestsDir && source.resolve(manifestsDir),
      ingress: controller === "unmanaged" ? undefined : { controller, args, image },
    },
    ...(await readSecurity(source, config)),
    tuning: readStoreTuning(source, config.store),
  };
}

function parseConfig(text: string, file: string): ServerConfig {
  try {
    return validate(serverConfig, parseYaml(text, file), file);
  } catch (error) {
    throw new UsageError(messageOf(error), { cause: error });
  }
}

async function readKeyPair(
  source: ConfigSource,
  section: string,
  { certFile, keyFile }: { readonly certFile: string; readonly keyFile: string },
): Promise<{ certificatePem: string; keyPem: string }> {
  return {
    certificatePem: await source.read(`${section}.certFile`, certFile),
    keyPem: await source.read(`${section}.keyFile`, keyFile),
  };
}

async function readApiCertificates(
  source: ConfigSource,
  { api, kubeletClient, frontProxy }: ServerConfig,
): Promise<Pick<ServerOptions, "tls" | "kubeletClient" | "frontProxy">> {
  return {
    tls: {
      ...(await readKeyPair(source, "api", api)),
      clientCaPem: await source.read("api.clientCaFile", api.clientCaFile),
    },
    kubeletClient: kubeletClient && {
      ...(await readKeyPair(source, "kubeletClient", kubeletClient)),
      caPem: kubeletClient.caFile && (await source.read("kubeletClient.caFile", kubeletClient.caFile)),
    },
    frontProxy: frontProxy && {
      ...(await readKeyPair(source, "frontProxy", frontProxy)),
      caPem: await source.read("frontProxy.caFile", frontProxy.caFile),
    },
  };
}

async function readStorePorts(
  source: ConfigSource,
  { peer, etcd }: ServerConfig,
): Promise<Pick<ServerOptions, "peer" | "etcd">> {
  const pair = async (
    section: string,
    files: Parameters<typeof readKeyPair>[2],
  ): Promise<{ cert: string; key: string }> => {
    const { certificatePem: cert, keyPem: key } = await readKeyPair(source, section, files);
    return { cert, key };
  };
  return {
    peer: {
      listen: parseListenAddress(peer.listen, "peer.listen"),
      urlsFile: peer.urlsFile && source.resolve(peer.urlsFile),
      tls: { ...(await pair("peer", peer)), ca: await source.read("peer.caFile", peer.caFile) },
    },
    etcd: etcd && {
      listen: parseListenAddress(etcd.listen, "etcd.listen"),
      tls: { ...(await pair("etcd", etcd)), clientCa: await source.read("etcd.clientCaFile", etcd.clientCaFile) },
    },
  };
}

async function readAudit(
  source: ConfigSource,
  audit: NonNullable<ServerConfig["audit"]>,
): Promise<ServerOptions["audit"]> {
  const { readAuditPolicy } = await import("../audit/policy.ts");
  return {
    policy: readAuditPolicy(await source.read("audit.policyFile", audit.policyFile), source.resolve(audit.policyFile)),
    logFile: source.resolve(audit.logFile),
    sizeBytesMax: (audit.maxSizeMegabytes ?? auditDefaults.sizeMegabytesMax) * 1024 * 1024,
    backupsMax: audit.maxBackups ?? auditDefaults.backupsMax,
  };
}
