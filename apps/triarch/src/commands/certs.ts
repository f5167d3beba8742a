// `triarch certs` and `triarch kubeconfig`.
import { dayMs, issueCertificate } from "@triarch/pki";
import {
  certificateStates,
  ensureCredentials,
  kubeconfigText,
  requireDataDirectory,
  requireKeyPair,
  topologyOf,
} from "@triarch/data-dir";
import { InstalledHost, parseServerUrl } from "@triarch/host";
import { durationText, renderTable, usageError } from "@triarch/operation";
import { SupervisorClient } from "@triarch/supervisor";

interface CertsOptions {
  readonly dataDir: string;
  readonly output?: "json";
}

/** Lists this machine's certificates. @returns 1 if one cannot be used */
export async function certsCheckCommand({ dataDir, output }: CertsOptions): Promise<number> {
  const nowMs = Date.now();
  const states = await certificateStates(
    topologyOf(await requireDataDirectory(dataDir, ["local", "server", "agent"])),
    nowMs,
  );
  const time = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString());
  if (output === "json") {
    const certificates = states.map(({ name, state, expiresAtMs, renewsAtMs }) => ({
      name,
      state,
      expiresAt: time(expiresAtMs),
      renewsAt: time(renewsAtMs),
    }));
    console.log(JSON.stringify({ certificates }, undefined, 2));
  } else {
    const rows = states.map(({ name, state, expiresAtMs, renewsAtMs }) => [
      name,
      state,
      time(expiresAtMs) ?? "-",
      durationText(expiresAtMs - nowMs),
      durationText(renewsAtMs - nowMs),
    ]);
    console.log(renderTable(["CERTIFICATE", "STATE", "EXPIRES", "REMAINING", "RENEWAL IN"], rows));
  }
  if (states.every(({ state }) => state === "valid" || state === "due")) return 0;
  console.error("Some certificates cannot be used. The next start renews them, and so does `triarch certs rotate`.");
  return 1;
}

/** Replaces every leaf certificate and key of this machine. A running supervisor does it, so that there is one writer. */
export async function certsRotateCommand(options: CertsOptions): Promise<number> {
  const directory = await requireDataDirectory(options.dataDir, ["local", "server", "agent"]);
  const supervisor = new SupervisorClient(directory.paths);
  if ((await supervisor.status()) !== undefined) await supervisor.refresh({ rotate: true });
  else if (directory.kind === "local") await ensureCredentials(topologyOf(directory), Date.now(), { force: true });
  else await new InstalledHost(directory.paths, directory.spec).renewCertificates({ rotate: true });
  return certsCheckCommand(options);
}

interface KubeconfigOptions {
  readonly dataDir: string;
  readonly user?: string;
  readonly group?: readonly string[];
  readonly ttl: number;
  readonly server?: string;
}

/** Prints a kubeconfig with a new client certificate; without --user, an administrator's. */
export async function kubeconfigCommand(options: KubeconfigOptions): Promise<number> {
  if (options.user === undefined && options.group !== undefined) throw usageError("--group needs --user");
  const { user = "kubernetes-admin", group: organizations = options.user === undefined ? ["system:masters"] : [] } =
    options;
  if ([user, ...organizations].includes("")) throw usageError("--user and --group must not be empty");
  if (options.ttl < 1_000) throw usageError("--ttl must be at least 1s");
  const server = parseServerUrl(options.server, "--server");
  const { paths, urls } = topologyOf(await requireDataDirectory(options.dataDir, ["local", "server"]));
  const ca = await requireKeyPair(paths, "ca");
  const pair = await issueCertificate(ca, {
    commonName: user,
    organizations,
    usages: ["client"],
    nowMs: Date.now(),
    validityDays: options.ttl / dayMs,
  });
  const endpoints = server === undefined ? { server: urls.kubectl, servers: urls.api } : { server, servers: [server] };
  process.stdout.write(kubeconfigText({ ...endpoints, user, caPem: ca.certificatePem }, pair));
  return 0;
}
