// `triarch certs` and `triarch kubeconfig`.
import { issueKubeconfig, rotateCertificates, type KubeconfigOptions } from "@triarch/admin";
import { certificateStates, requireDataDirectory, topologyOf } from "@triarch/host-files";
import { durationText, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

interface CertsOptions {
  readonly dataDir: string;
  readonly output?: "json";
}

/** Lists this machine's certificates. @returns 1 if one cannot be used */
export async function certsCheckCommand(platform: Platform, { dataDir, output }: CertsOptions): Promise<number> {
  const nowMs = platform.clock.nowMs();
  const states = await certificateStates(
    topologyOf(await requireDataDirectory(dataDir, ["local", "server", "agent"], { platform })),
    nowMs,
    { platform },
  );
  const time = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString());
  if (output === "json") {
    const certificates = states.map(({ name, state, expiresAtMs, renewsAtMs }) => ({
      name,
      state,
      expiresAt: time(expiresAtMs),
      renewsAt: time(renewsAtMs),
    }));
    platform.console.log(JSON.stringify({ certificates }, undefined, 2));
  } else {
    const rows = states.map(({ name, state, expiresAtMs, renewsAtMs }) => [
      name,
      state,
      time(expiresAtMs) ?? "-",
      durationText(expiresAtMs - nowMs),
      durationText(renewsAtMs - nowMs),
    ]);
    platform.console.log(renderTable(["CERTIFICATE", "STATE", "EXPIRES", "REMAINING", "RENEWAL IN"], rows));
  }
  if (states.every(({ state }) => state === "valid" || state === "due")) return 0;
  platform.console.error(
    "Some certificates cannot be used. The next start renews them, and so does `triarch certs rotate`.",
  );
  return 1;
}

export async function certsRotateCommand(platform: Platform, options: CertsOptions): Promise<number> {
  await rotateCertificates(options.dataDir, { platform });
  return certsCheckCommand(platform, options);
}

export async function kubeconfigCommand(platform: Platform, options: KubeconfigOptions): Promise<number> {
  platform.process.stdout.write(await issueKubeconfig(options, { platform }));
  return 0;
}
