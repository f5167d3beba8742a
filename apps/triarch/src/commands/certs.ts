// `triarch certs` and `triarch kubeconfig`.
import { issueKubeconfig, rotateCertificates, type KubeconfigOptions } from "@triarch/admin";
import { certificateStates, requireDataDirectory, topologyOf } from "@triarch/host-files";
import { durationText, renderTable } from "@triarch/operation";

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

export async function certsRotateCommand(options: CertsOptions): Promise<number> {
  await rotateCertificates(options.dataDir);
  return certsCheckCommand(options);
}

export async function kubeconfigCommand(options: KubeconfigOptions): Promise<number> {
  process.stdout.write(await issueKubeconfig(options));
  return 0;
}
