// Waits until every host has confirmed a revocation, and finds out which of the others are off.
import { once } from "node:events";
import type { ClusterConnection } from "@triarch/cluster-api";
import { hostAddresses, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { callPeer, type LedgerResponse } from "@triarch/host";
import { addressOf, hostPort, typedSettings } from "@triarch/plans";
import { isCode } from "@triarch/reporting";
import { revokedSerials } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { readHosts } from "../cluster/objects.ts";

export interface RevocationReach {
  /** These hosts have not confirmed it. They receive it when they reach a server that has it. */
  readonly unreached: readonly string[];
  /** Those of them that may be running, and may accept the certificate meanwhile. */
  readonly mayAccept: readonly string[];
  /** False without the API: an agent that has not called since the servers started is then not listed. */
  readonly knowsAllHosts: boolean;
}

interface Host {
  readonly name: string;
  /** Set for a server. */
  readonly apiUrl?: string;
  /** Its API server's or kubelet's. */
  readonly listener?: { readonly host: string; readonly port: number };
}

/** An agent calls one server every three seconds, and confirms in its next call. */
const patienceMs = 20_000;
const pollMs = 500;
const timeoutMs = 2_000;

export async function awaitRevocation(
  cluster: ClusterConnection,
  serials: readonly string[],
): Promise<RevocationReach> {
  const listed = await listHosts(cluster).catch(() => undefined);
  const hosts = new Map([...(listed ?? []), ...cluster.servers.map(serverAt)].map((host) => [host.name, host]));
  const confirmed = new Set<string>();
  for (
    const deadlineMs = cluster.platform.clock.monotonicMs() + patienceMs;
    ;
    await cluster.platform.timers.sleep(pollMs)
  ) {
    const receipts = await Promise.all([...hosts.values()].map((host) => receiptsAt(cluster, host, serials)));
    for (const { name, hasRevocations } of receipts.flat()) {
      if (listed === undefined && !hosts.has(name)) hosts.set(name, { name });
      if (hasRevocations) confirmed.add(name);
    }
    const unreached = [...hosts.keys()].filter((name) => !confirmed.has(name));
    const areOff = await Promise.all(
      unreached.map((name) => refusesConnections(cluster.platform, hosts.get(name)?.listener)),
    );
    const mayAccept = unreached.filter((_, i) => areOff[i] !== true);
    if (mayAccept.length === 0 || cluster.platform.clock.monotonicMs() > deadlineMs)
      return { unreached, mayAccept, knowsAllHosts: listed !== undefined };
  }
}

/** Of a server and of the agents that call it. */
async function receiptsAt(
  { platform, adminTls }: ClusterConnection,
  { name, apiUrl }: Host,
  serials: readonly string[],
) {
  if (apiUrl === undefined) return [];
  try {
    const response = await callPeer<LedgerResponse>(
      apiUrl,
      await adminTls(),
      "certificates",
      {},
      { timeoutMs, platform },
    );
    const { ledger, isInstalled, agents } = response;
    const revoked = new Set(revokedSerials(ledger));
    return serials.every((serial) => revoked.has(serial)) ? [{ name, hasRevocations: isInstalled }, ...agents] : [];
  } catch {
    return [];
  }
}

/** With the standbys, which are not among a connection's servers. */
async function listHosts(cluster: ClusterConnection): Promise<readonly Host[]> {
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.adopt(await cluster.connect("triarch-revoke", timeoutMs), (opened) => opened.close());
  const [hosts, nodes] = await Promise.all([readHosts(client), client.list<Node>(resourceRefs.nodes)]);
  const { port } = typedSettings(cluster.settings);
  const servers = hosts
    .filter(({ role }) => role === "server")
    .map(({ name, address }) => serverAt({ name, apiUrl: `https://${hostPort(address, port)}` }));
  const kubelets = nodes.items.flatMap((node) => {
    const { metadata, status } = node;
    const host = hostAddresses(node)[0];
    const kubeletPort = status?.daemonEndpoints?.kubeletEndpoint?.Port;
    return host && kubeletPort ? { name: metadata?.name ?? "", listener: { host, port: kubeletPort } } : [];
  });
  return [...kubelets, ...servers];
}

function serverAt({ name, apiUrl }: { readonly name: string; readonly apiUrl: string }): Host {
  return { name, apiUrl, listener: { host: addressOf(apiUrl), port: Number(new URL(apiUrl).port || 443) } };
}

/** Silence proves nothing: the host may be on the other side of a partition. */
async function refusesConnections(platform: Platform, listener: Host["listener"]): Promise<boolean> {
  using cleanup = new DisposableStack();
  try {
    if (listener === undefined) return false;
    const socket = cleanup.adopt(platform.network.connect(listener), (opened) => opened.destroy());
    await once(socket, "connect", { signal: platform.timers.timeout(timeoutMs) });
    return false;
  } catch (error) {
    return isCode(error, "ECONNREFUSED");
  }
}
