// `triarch doctor`.
import { diagnoseCluster, diagnoseHost } from "@triarch/admin/internal";
import { settingsFromFlags } from "@triarch/host-files/internal";
import { settingNames, type HostRole } from "@triarch/host-plan";
import { printableJson, renderTable } from "@triarch/operation";
import type { Platform } from "@triarch/platform";

interface DoctorOptions {
  readonly dataDir: string;
  readonly role?: HostRole;
  readonly cluster?: boolean;
  readonly kubeconfig?: string;
  readonly image: string;
  /** Milliseconds. */
  readonly timeout: number;
  readonly output?: "json";
}

/** @returns 1 if a check failed */
export async function doctorCommand(platform: Platform, options: DoctorOptions, signal: AbortSignal): Promise<number> {
  const checks = await (options.cluster === true
    ? diagnoseCluster({ ...options, timeoutMs: options.timeout, signal }, { platform })
    : diagnoseHost(
        options.dataDir,
        { role: options.role, settings: settingsFromFlags(options, settingNames) },
        { platform },
      ));
  const rows = checks.map(({ name, result, detail, remedy }) => [
    name,
    result,
    remedy === undefined ? detail : `${detail}; ${remedy}`,
  ]);
  platform.console.log(
    options.output === "json" ? printableJson({ checks }) : renderTable(["CHECK", "RESULT", "DETAIL"], rows),
  );
  return checks.some(({ result }) => result === "failed") ? 1 : 0;
}
