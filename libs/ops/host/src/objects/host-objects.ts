// Mirrors the hosts' reports into Host objects, for kubectl and for monitoring. Nothing reads them back.
import { callApi, objectPath, type Topology } from "@triarch/data-dir";
import { disagreements, type HostReport } from "@triarch/host-plan";
import { OperationError } from "@triarch/operation";
import { hostsPath, objectsApiVersion, objectsGroup } from "./definitions.ts";
import type { HostStatus } from "./host-status.ts";

export type { HostStatus };

export function hostStatusOf(report: HostReport): HostStatus {
  const { role, address, zone, state, memberRole, keyFingerprints, settings, problems } = report;
  const states = { ready: "Ready", starting: "Starting", blocked: "Blocked", refused: "Blocked" } as const;
  return {
    role,
    address,
    zone,
    version: report.version,
    ...(report.installedVersion !== undefined && { installedVersion: report.installedVersion }),
    ...(report.isStandby === true && { standby: true }),
    state: states[state.kind],
    message: state.kind === "ready" ? "" : [state.message, "remedy" in state ? state.remedy : []].flat().join("; "),
    ...(role === "server" ? { memberRole, keyFingerprints } : {}),
    ...(report.installed?.trust === undefined ? {} : { trust: report.installed.trust }),
    certificatesExpireAt: new Date(report.certificatesExpireAtMs).toISOString(),
    disagreesOn: settings.shared === undefined ? [] : disagreements(role, settings.inEffect, settings.shared),
    problems,
  };
}

/** An unchanged status is written again after this time, in case its object was deleted. */
const rewriteAfterMs = 300_000;
/** An agent cannot make a server write more often than this. */
const agentIntervalMsMin = 2_000;
/** Past this, the oldest entry is dropped and that host's status is written once more. */
const cachedHostsMax = 5_000;
const roleLabel = `${objectsGroup}/role`;

export class HostObjects {
  readonly #topology: () => Topology;
  readonly #written = new Map<string, { readonly status: string; readonly atMs: number }>();
  #serverNames = "";

  constructor(topology: () => Topology) {
    this.#topology = topology;
  }

  /** The leader writes the hosts that it hears from itself, and deletes the Hosts of servers that have left. */
  async writeAll(statuses: ReadonlyMap<string, HostStatus>): Promise<void> {
    for (const [name, status] of statuses) if (this.#isDue(name, status, 0)) await this.#write(name, status, undefined);
    const serverNames = JSON.stringify([...statuses.keys()]);
    if (serverNames === this.#serverNames) return;
    const path = `${hostsPath}?labelSelector=${encodeURIComponent(`${roleLabel}=server`)}`;
    const stored = await callApi<{ items: { metadata: { name: string } }[] }>(this.#topology(), path);
    for (const { metadata } of stored?.items ?? []) {
      if (!statuses.has(metadata.name))
        await callApi(this.#topology(), `${hostsPath}/${metadata.name}`, { method: "DELETE" });
    }
    this.#serverNames = serverNames;
  }

  /** Another server may write the Hosts from now on. */
  forget(names: readonly string[]): void {
    for (const name of names) this.#written.delete(name);
    this.#serverNames = "";
  }

  /** @param nodeUid of the Node that owns the object; undefined if the agent may not write. Called only before a write. */
  async writeAgent(name: string, status: HostStatus, nodeUid: () => Promise<string | undefined>): Promise<void> {
    if (!this.#isDue(name, status, agentIntervalMsMin)) return;
    this.#remember(name, "");
    const uid = await nodeUid();
    if (uid !== undefined) await this.#write(name, status, uid);
  }

  #isDue(name: string, status: HostStatus, intervalMsMin: number): boolean {
    const { status: written = "", atMs = -Infinity } = this.#written.get(name) ?? {};
    return performance.now() - atMs >= (written === JSON.stringify(status) ? rewriteAfterMs : intervalMsMin);
  }

  async #write(name: string, status: HostStatus, nodeUid: string | undefined): Promise<void> {
    const ownerReferences = nodeUid === undefined ? [] : [{ apiVersion: "v1", kind: "Node", name, uid: nodeUid }];
    const header = { apiVersion: objectsApiVersion, kind: "Host" };
    const metadata = { name, labels: { [roleLabel]: status.role }, ownerReferences };
    await applyObject(this.#topology(), objectPath(hostsPath, name), { ...header, metadata });
    await applyObject(this.#topology(), `${objectPath(hostsPath, name)}/status`, {
      ...header,
      metadata: { name },
      status,
    });
    this.#remember(name, JSON.stringify(status));
  }

  #remember(name: string, status: string): void {
    this.#written.delete(name);
    this.#written.set(name, { status, atMs: performance.now() });
    if (this.#written.size > cachedHostsMax) this.#written.delete(this.#written.keys().next().value ?? "");
  }
}

/** Server-side apply. @throws OperationError "unavailable" if the resource is not served yet */
export async function applyObject(topology: Topology, path: string, body: object, manager = "triarch"): Promise<void> {
  const request = { method: "PATCH", contentType: "application/apply-patch+yaml", body, timeoutMs: 3_000 } as const;
  const applied = await callApi(topology, `${path}?fieldManager=${manager}&force=true`, request);
  if (applied === undefined) throw new OperationError("unavailable", `${path} is not served yet`);
}
