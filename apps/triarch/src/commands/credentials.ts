// `triarch certs rotate-ca`, `triarch secrets-encryption`, and `triarch kubeconfig list|revoke|renew`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import {
  describeWait,
  exportSecretsKeys,
  listKubeconfigs,
  readEncryptionStatus,
  renewKubeconfig,
  revokeKubeconfigs,
  rotateKeys,
  type EncryptionStatus,
} from "@triarch/admin";
import { authorityNames, type AuthorityName, type RotationRequest } from "@triarch/plans";
import { durationText, printable, printableJson, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { terminalProgress } from "../output/progress.ts";

interface RotateOptions extends ClusterTarget {
  readonly wait: boolean;
  readonly timeout: number;
}

interface ShowOptions extends ClusterTarget {
  readonly output?: "json";
}

const fingerprintLength = 12;

export function rotateCaCommand(
  platform: Platform,
  names: readonly AuthorityName[],
  options: RotateOptions & Pick<RotationRequest, "stopAfter" | "force">,
  signal: AbortSignal,
): Promise<number> {
  const { stopAfter, force } = options;
  const keys = names.length === 0 ? authorityNames : names;
  return rotate(
    platform,
    { keys, stopAfter, force },
    options,
    signal,
    `Replaced ${keys.join(", ")}. Save a new bundle: older ones have the old CAs.`,
  );
}

export function rotateServiceAccountKeyCommand(
  platform: Platform,
  options: RotateOptions & { readonly grace: number },
  signal: AbortSignal,
): Promise<number> {
  const done = `Replaced the service account key. Tokens of the old one stop working in ${durationText(options.grace)}.`;
  return rotate(platform, { keys: ["service-account"], graceSeconds: options.grace / 1_000 }, options, signal, done);
}

export function encryptionRotateCommand(
  platform: Platform,
  options: RotateOptions,
  signal: AbortSignal,
): Promise<number> {
  return rotate(
    platform,
    { keys: ["secrets"] },
    options,
    signal,
    "Secrets are encrypted with a new key. If you rely on bundles or on `triarch secrets-encryption export`, save a new one.",
  );
}

export async function encryptionEnableCommand(
  platform: Platform,
  options: RotateOptions,
  signal: AbortSignal,
): Promise<number> {
  const status = await readEncryptionStatus(await openCluster(options, { platform }));
  const isFinished = (status.rotation?.phase ?? "complete") === "complete";
  if (status.mode !== "enabled" || staleSecrets(status) > 0 || !isFinished)
    return encryptionRotateCommand(platform, options, signal);
  platform.console.log("Secrets are already encrypted.");
  return 0;
}

async function rotate(
  platform: Platform,
  request: Omit<RotationRequest, "id">,
  options: RotateOptions,
  signal: AbortSignal,
  done: string,
): Promise<number> {
  const outcome = await rotateKeys(
    options,
    request,
    {
      wait: options.wait,
      timeoutMs: options.timeout,
      signal,
      progress: terminalProgress(platform),
    },
    { platform },
  );
  if (outcome === undefined) platform.console.log("Requested the rotation; repeat the command to follow it.");
  else if (outcome.phase === "complete") platform.console.log(done);
  else
    platform.console.log(
      `Stopped after the phase ${outcome.phase}; repeat the command without --stop-after to continue.`,
    );
  const { unreadable = 0 } = outcome?.secrets ?? {};
  if (unreadable > 0)
    platform.console.error(
      `${unreadable} Secrets have a key that the cluster lacks, and are unchanged; see \`triarch secrets-encryption status\`.`,
    );
  return unreadable > 0 ? 1 : 0;
}

export async function encryptionStatusCommand(platform: Platform, options: ShowOptions): Promise<number> {
  const status = await readEncryptionStatus(await openCluster(options, { platform }));
  const { mode, currentKey, keys, servers, rotation } = status;
  const stale = staleSecrets(status);
  if (options.output === "json") {
    platform.console.log(printableJson(status));
    return stale > 0 ? 1 : 0;
  }
  platform.console.log(
    `Encryption of Secrets: ${mode === "custom" ? "configured by encryption-provider-config" : mode}`,
  );
  if (rotation !== undefined && rotation.phase !== "complete")
    platform.console.log(printable(`Rotation: ${rotation.phase} ${describeWait(rotation)}`.trimEnd()));
  const keyRows = keys.map(({ name, secrets }) => [
    name || "(plaintext)",
    name === currentKey ? "yes" : "no",
    String(secrets),
  ]);
  platform.console.log(`\n${renderTable(["KEY", "CURRENT", "SECRETS"], keyRows)}`);
  const serverRows = servers.map(({ name, keyring }) => [name, keyring?.slice(0, fingerprintLength) ?? "no response"]);
  platform.console.log(`\n${renderTable(["SERVER", "KEYRING"], serverRows)}`);
  if (stale > 0)
    platform.console.error(`${stale} Secrets lack the current key; run \`triarch secrets-encryption rotate\`.`);
  return stale > 0 ? 1 : 0;
}

function staleSecrets({ mode, currentKey, keys }: EncryptionStatus): number {
  const others = mode === "enabled" ? keys.filter(({ name }) => name !== currentKey) : [];
  return others.reduce((sum, { secrets }) => sum + secrets, 0);
}

export async function encryptionExportCommand(platform: Platform, options: ClusterTarget): Promise<number> {
  platform.process.stdout.write(await exportSecretsKeys(await openCluster(options, { platform })));
  return 0;
}

export async function kubeconfigListCommand(platform: Platform, options: ShowOptions): Promise<number> {
  const kubeconfigs = await listKubeconfigs(await openCluster(options, { platform }));
  const rows = kubeconfigs.map(({ serial, user, groups, server, issuedAt, expiresAt, state }) => [
    serial,
    user,
    groups.join(",") || "-",
    server ?? "-",
    issuedAt,
    expiresAt,
    state,
  ]);
  platform.console.log(
    options.output === "json"
      ? printableJson({ kubeconfigs })
      : renderTable(["SERIAL", "USER", "GROUPS", "SERVER", "ISSUED", "EXPIRES", "STATE"], rows),
  );
  return 0;
}

export async function kubeconfigRevokeCommand(
  platform: Platform,
  which: string,
  options: ClusterTarget,
): Promise<number> {
  const { revoked, unreached, mayAccept, knowsAllHosts } = await revokeKubeconfigs(
    await openCluster(options, { platform }),
    which,
  );
  const except = unreached.length === 0 ? "" : `, but NOT yet on ${unreached.join(", ")}`;
  for (const { serial, user, server } of revoked)
    platform.console.log(
      printable(`Revoked ${serial} of ${user}${except}.${server === undefined ? "" : " Its server replaces it."}`),
    );
  for (const name of unreached) {
    const state = mayAccept.includes(name)
      ? "has not confirmed it, and may still accept the certificate"
      : "is stopped";
    platform.console.error(
      printable(`${name} ${state}. It learns of the revocation when it reaches a server that has it.`),
    );
  }
  if (!knowsAllHosts)
    platform.console.error("The API did not list the hosts, so an agent that reaches no server may be missing here.");
  if (mayAccept.length === 0) return 0;
  platform.console.error("Reconnect or remove those hosts, and repeat the command with a valid kubeconfig to confirm.");
  return 1;
}

export async function kubeconfigRenewCommand(platform: Platform, file: string): Promise<number> {
  await renewKubeconfig(file, { platform });
  platform.console.log(printable(`Renewed ${file}.`));
  return 0;
}
