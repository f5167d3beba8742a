// Builds the options of a test's server from kube-apiserver's flags. A flag takes effect, is listed here as having no
// effect on behaviour, or is an error.
import { join } from "node:path";
import { parsePortRange } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { readNamed } from "../server/config-source.ts";
import type { ServerOptions } from "../server/server.ts";
import { singleMember } from "../server/standalone.ts";
import { readAccessFlags } from "./access-flags.ts";
import { readFlagFile } from "./flag-files.ts";
import type { KubeFlags } from "./flags.ts";

/** They tune logs, profiling, caches or the connection to etcd. */
const flagsWithoutEffect = [
  "audit-log-maxage",
  "contention-profiling",
  "default-watch-cache-size",
  "delete-collection-workers",
  "etcd-count-metric-poll-period",
  "etcd-db-metric-poll-interval",
  "etcd-healthcheck-timeout",
  "etcd-readycheck-timeout",
  "log-flush-frequency",
  "logging-format",
  "profiling",
  "v",
  "vmodule",
  "watch-cache",
  "watch-cache-sizes",
];

/** What triarch always does. Any other value is an error. */
const fixedFlags = {
  "allow-privileged": "true",
  "anonymous-auth": "true",
  "audit-log-format": "json",
  "enable-priority-and-fairness": "true",
  "etcd-prefix": "/registry",
  "service-account-lookup": "true",
  "storage-backend": "etcd3",
  "tls-min-version": "VersionTLS12",
};

/** The caller reads `--etcd-servers`, which leads to `dataDir`. @throws UsageError | Error that names the flag */
export async function readServerFlags(platform: Platform, flags: KubeFlags, dataDir: string): Promise<ServerOptions> {
  flags.ignore([...flagsWithoutEffect, "etcd-servers"]);
  for (const [name, value] of Object.entries(fixedFlags)) flags.choice(name, [value]);
  // kube-apiserver's default is false.
  if (flags.text("allow-privileged") === undefined) flags.fail("allow-privileged", "must be true on triarch; add it");
  const port = flags.count("secure-port", 65_535) ?? 6443;
  const advertised = flags.text("advertise-address");
  const options: ServerOptions = {
    ...singleMember(dataDir),
    listen: [{ host: flags.text("bind-address") ?? "0.0.0.0", port }],
    advertise: advertised === undefined ? undefined : { host: advertised, port },
    tls: await readTls(platform, flags),
    kubeletClient: undefined,
    serviceCidr: flags.text("service-cluster-ip-range") ?? "10.0.0.0/24",
    nodePorts: readNodePorts(flags),
    seatsTotal: (flags.count("max-requests-inflight") ?? 400) + (flags.count("max-mutating-requests-inflight") ?? 200),
    ...(await readServiceAccounts(platform, flags)),
    ...(await readAccessFlags(platform, flags)),
    audit: await readAudit(platform, flags),
    encryption: await readEncryption(platform, flags),
    logLevels: "info",
  };
  flags.rejectUnread("is not supported by triarch; remove it");
  return options;
}

function readNodePorts(flags: KubeFlags): ServerOptions["nodePorts"] {
  const name = "service-node-port-range";
  const range = flags.text(name);
  if (range === undefined) return undefined;
  return {
    nodePortRange: parsePortRange(range) ?? flags.fail(name, `cannot be ${range}; use a range such as 30000-32767`),
  };
}

async function readTls(platform: Platform, flags: KubeFlags): Promise<ServerOptions["tls"]> {
  const certDir = flags.text("cert-dir");
  const read = async (name: string, fileInCertDir: string): Promise<string> => {
    const given = await readFlagFile(platform, flags, name);
    if (given !== undefined) return given;
    if (certDir === undefined) return flags.fail(name, "is missing; add it, or --cert-dir");
    return readNamed(platform, join(certDir, fileInCertDir), "--cert-dir");
  };
  return {
    certificatePem: await read("tls-cert-file", "apiserver.crt"),
    keyPem: await read("tls-private-key-file", "apiserver.key"),
    clientCaPem: await readFlagFile(platform, flags, "client-ca-file"),
  };
}

async function readServiceAccounts(platform: Platform, flags: KubeFlags): Promise<Partial<ServerOptions>> {
  const issuer = flags.required("service-account-issuer");
  if (flags.all("service-account-issuer").length > 1) flags.fail("service-account-issuer", "can be given only once");
  flags.choice("api-audiences", [issuer]);
  const [signing, verifying] = ["service-account-signing-key-file", "service-account-key-file"];
  const others = await Promise.all(flags.all(verifying).map((file) => readNamed(platform, file, `--${verifying}`)));
  return {
    serviceAccountIssuer: issuer,
    serviceAccountKeyPem: await readNamed(platform, flags.required(signing), `--${signing}`),
    serviceAccountVerificationKeysPem: others.join("\n"),
  };
}

async function readAudit(platform: Platform, flags: KubeFlags): Promise<ServerOptions["audit"]> {
  const policy = await readFlagFile(platform, flags, "audit-policy-file");
  if (policy === undefined) return void flags.rejectUnread("needs --audit-policy-file", "audit-log-");
  const logFile = flags.required("audit-log-path");
  if (logFile === "-") flags.fail("audit-log-path", "cannot be standard output on triarch; name a file");
  const { readAuditPolicy } = await import("../audit/policy.ts");
  return {
    policy: readAuditPolicy(policy, flags.required("audit-policy-file")),
    logFile,
    sizeBytesMax: (flags.count("audit-log-maxsize") ?? 100) * 1024 * 1024,
    backupsMax: flags.count("audit-log-maxbackup") ?? 100,
  };
}

async function readEncryption(platform: Platform, flags: KubeFlags): Promise<ServerOptions["encryption"]> {
  const name = "encryption-provider-config";
  const content = await readFlagFile(platform, flags, name);
  if (content === undefined) return undefined;
  const { parseEncryptionConfiguration } = await import("@triarch/encryption");
  try {
    return parseEncryptionConfiguration(content, flags.required(name));
  } catch (error) {
    return flags.fail(name, `is invalid: ${messageOf(error)}`);
  }
}
