// This machine's certificates, and kubeconfigs for users.
import { InstalledHost, parseServerUrl } from "@triarch/host";
import {
  ensureCredentials,
  kubeconfigText,
  requireDataDirectory,
  requireKeyPair,
  topologyOf,
} from "@triarch/host-files";
import { usageError } from "@triarch/reporting";
import { addToLedger, dayMs, issueCertificate, ledgerEntryOf } from "@triarch/pki";
import type { WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";

/** Replaces every leaf certificate and key of this machine. A running supervisor does it, so that there is one writer. */
export async function rotateCertificates(dataDir: string, { platform }: WithPlatform): Promise<void> {
  const directory = await requireDataDirectory(dataDir, ["local", "server", "agent"], { platform });
  const supervisor = new SupervisorClient(directory.paths, { platform });
  if ((await supervisor.status()) !== undefined) await supervisor.refresh({ rotate: true });
  else if (directory.kind === "local")
    await ensureCredentials(topologyOf(directory), platform.clock.nowMs(), { force: true, platform });
  else
    await new InstalledHost(directory.paths, directory.spec, { platform }).renewCertificates({
      rotate: true,
    });
}

export interface KubeconfigOptions {
  readonly dataDir: string;
  readonly user?: string;
  readonly group?: readonly string[];
  readonly ttl: number;
  readonly server?: string;
}

/** A kubeconfig with a new client certificate; without --user, an administrator's. */
export async function issueKubeconfig(options: KubeconfigOptions, { platform }: WithPlatform): Promise<string> {
  if (options.user === undefined && options.group !== undefined) throw usageError("--group needs --user");
  const { user = "kubernetes-admin", group: organizations = options.user === undefined ? ["system:masters"] : [] } =
    options;
  if ([user, ...organizations].includes("")) throw usageError("--user and --group must not be empty");
  if (options.ttl < 1_000) throw usageError("--ttl must be at least 1s");
  const server = parseServerUrl(options.server, "--server");
  const { paths, urls } = topologyOf(await requireDataDirectory(options.dataDir, ["local", "server"], { platform }));
  const ca = await requireKeyPair(paths, "ca", { platform });
  const pair = await issueCertificate(ca, {
    commonName: user,
    organizations,
    usages: ["client"],
    nowMs: platform.clock.nowMs(),
    validityDays: options.ttl / dayMs,
  });
  await addToLedger(paths.pki, [ledgerEntryOf(pair.certificatePem, ca.certificatePem)], { platform });
  const endpoints = server === undefined ? { server: urls.kubectl, servers: urls.api } : { server, servers: [server] };
  return kubeconfigText({ ...endpoints, user, caPem: ca.certificatePem }, pair);
}
