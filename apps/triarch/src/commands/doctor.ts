// `triarch doctor`.
import { diagnoseCluster, examineHost, type Diagnosis, type Reachable } from "@triarch/admin";
import { settingsFromFlags } from "@triarch/host-files";
import { settingNames, type HostRole } from "@triarch/plans";
import { printableJson, renderTable } from "@triarch/reporting";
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
  const { checks, reachable } = await diagnose(platform, options, signal);
  const rows = checks.map(({ name, result, detail, remedy }) => [
    name,
    result,
    remedy === undefined ? detail : `${detail}; ${remedy}`,
  ]);
  const sections = [renderTable(["CHECK", "RESULT", "DETAIL"], rows)];
  if (reachable !== undefined) sections.push(reachableTable(reachable), reachableNotes(reachable));
  platform.console.log(options.output === "json" ? printableJson({ checks, reachable }) : sections.join("\n\n"));
  return checks.some(({ result }) => result === "failed") ? 1 : 0;
}

async function diagnose(platform: Platform, options: DoctorOptions, signal: AbortSignal): Promise<Diagnosis> {
  if (options.cluster === true)
    return { checks: await diagnoseCluster({ ...options, timeoutMs: options.timeout, signal }, { platform }) };
  const intended = { role: options.role, settings: settingsFromFlags(options, settingNames) };
  return examineHost(options.dataDir, intended, { platform });
}

/** Addresses with the same ports share their rows, since most ports are open on every address. */
function reachableTable({ addresses }: Reachable): string {
  const firstWithPorts = new Map<string, string>();
  const rows = addresses.flatMap(({ address, interface: device = "-", ports, omittedPorts }) => {
    const remark = (text: string): string[] => [address, device, "-", "-", text];
    if (ports.length === 0) return [remark("nothing")];
    const key = JSON.stringify(ports);
    if (firstWithPorts.has(key) && omittedPorts === 0) return [remark(`the same as ${firstWithPorts.get(key)}`)];
    if (omittedPorts === 0) firstWithPorts.set(key, address);
    const listed = ports.map(({ port, protocol, state, kind, owner }) => [
      address,
      device,
      `${port}/${protocol.toLowerCase()}`,
      state,
      `${kind} ${owner}`,
    ]);
    return omittedPorts === 0 ? listed : [...listed, remark(`and ${omittedPorts} more`)];
  });
  return renderTable(["ADDRESS", "INTERFACE", "PORT", "STATE", "SERVES"], rows);
}

function reachableNotes({ omittedAddresses, clientCidrs, gaps }: Reachable): string {
  const notes = [
    "Only ports shown as connected or blocked were probed, by the other servers.",
    "Firewalls decide who reaches a listening port. A published port is open behind a firewall that denies by default.",
  ];
  if (clientCidrs.length > 0) notes.push(`Pods, cluster IPs and DNS are also open to ${clientCidrs.join(", ")}.`);
  if (omittedAddresses > 0) notes.push(`Addresses that are not listed: ${omittedAddresses}.`);
  return [...notes, ...gaps.map((gap) => `Incomplete: ${gap}.`)].join("\n");
}
