// The hosts of an installed cluster, controlled through their supervisor ports with the administrator's certificate.
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterConnection } from "@triarch/cluster-api";
import { hostAddresses, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { callPeer, type PeersResponse } from "@triarch/host";
import { isLoopback } from "@triarch/host-files";
import { addressOf, hostPort } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { faultLeaseMs, requestJson, serverLossNoticeMs, type FaultCall, type MachineState } from "@triarch/supervisor";
import { together, type Machines } from "./machines.ts";

const serverComponents = ["apiserver", "scheduler", "controller-manager", "kubelet"] as const;
const rejoinMsMax = 180_000;
const rejoinPollMs = 500;

/** Every server must allow faults. An agent that does not is left out of the restart count. */
export async function remoteMachines(access: ClusterConnection): Promise<Machines> {
  const addresses = await supervisorAddresses(access);
  const call = async <T>(host: string, body: FaultCall | { readonly action: "discard-store" }): Promise<T> => {
    // Read for each call, because a drill may replace the CA.
    const { caPem: ca, certificatePem: cert, keyPem: key } = await access.adminTls();
    return requestJson<T>(
      `https://${addresses.get(host) ?? ""}/v1/faults`,
      {
        body,
        ca,
        cert,
        key,
        timeoutMs: 30_000,
      },
      { platform: systemPlatform },
    ).catch((cause: unknown) => {
      throw new OperationError("unavailable", `${host}: ${messageOf(cause)}`, {
        remedy: "the host must be running with --allow-faults",
        cause,
      });
    });
  };
  const stateOf = async (host: string): Promise<(MachineState & { host: string })[]> => {
    const state = call<MachineState>(host, { action: "describe" }).then((found) => [{ ...found, host }]);
    return access.servers.some(({ name }) => name === host) ? state : state.catch(() => []);
  };
  const machines: Machines = {
    mayServeUsers: true,
    hasOwnClock: ({ component }) => component === "apiserver",
    processOf: (target) => `${target.owner}/${target.component}`,
    state: async () => {
      const states = (await Promise.all([...addresses.keys()].map(stateOf))).flat();
      const without = (tool: "iptables" | "strace" | "faketime"): string[] =>
        states.filter((state) => state[tool] !== true).map(({ host }) => host);
      // Only servers get disk faults and wrong clocks.
      const servers = (hosts: string[]): string[] =>
        hosts.filter((host) => access.servers.some(({ name }) => name === host));
      const lacking = {
        iptables: without("iptables"),
        strace: servers(without("strace")),
        faketime: servers(without("faketime")),
      };
      return {
        runs: Object.fromEntries(
          states.flatMap(({ host, runs }) => Object.entries(runs).map(([name, run]) => [`${host}/${name}`, run])),
        ),
        iptables: lacking.iptables.length === 0,
        strace: lacking.strace.length === 0,
        faketime: lacking.faketime.length === 0,
        lacking,
      };
    },
    targetsOf: async ({ name: owner }) => {
      const { runs } = await call<MachineState>(owner, { action: "describe" });
      const targets = serverComponents.map((component) => ({ component, owner }));
      return targets.filter((target) => target.component in runs);
    },
    guardsBeside: async ({ name: owner }) => {
      const { runs } = await call<MachineState>(owner, { action: "describe" });
      return "guard" in runs ? [{ component: "guard", owner }] : [];
    },
    loseServer: async ({ name, apiUrl }, durationMs) => {
      const fault = { kind: "server-loss", cutsLink: !isLoopback(addressOf(apiUrl)), durationMs } as const;
      const { atMs } = await call<{ atMs: number }>(name, { action: "inject", process: "supervisor", fault });
      await delay(serverLossNoticeMs);
      const ended = delay(durationMs);
      return { atMs, endsAtMs: atMs + durationMs, heal: () => ended };
    },
    loseMachine: async ({ name: owner, hasOwnAddress }, durationMs) => {
      if (!hasOwnAddress)
        return together(
          (["guard", "kubelet"] as const).map((component) => machines.inject({ component, owner }, { kind: "kill" })),
        );
      const { atMs } = await call<{ atMs: number }>(owner, {
        action: "inject",
        process: "supervisor",
        fault: { kind: "unplug", durationMs },
      });
      await delay(serverLossNoticeMs);
      const ended = delay(durationMs);
      return { atMs, endsAtMs: atMs + durationMs, heal: () => ended };
    },
    replaceMember: async (name) => {
      const { id } = await call<{ id: string }>(name, { action: "discard-store" });
      await awaitRejoin(access, name, id);
    },
    inject: async (target, fault) => {
      const host = target.owner;
      if (!addresses.has(host)) throw new Error(`${host} is not a known host of this cluster`);
      const { id, atMs } = await call<{ id: string; atMs: number }>(host, {
        action: "inject",
        process: target.component,
        fault,
      });
      // If renewals fail for too long, `heal` reports that the lease has expired.
      const renewal = setInterval(
        () => void call(host, { action: "renew", id }).catch(() => undefined),
        faultLeaseMs / 5,
      );
      return {
        atMs,
        heal: async () => {
          clearInterval(renewal);
          await call(host, { action: "heal", id });
        },
      };
    },
  };
  return machines;
}

/** The server rejoins by itself, also if the drill is interrupted. */
async function awaitRejoin({ servers, adminTls }: ClusterConnection, name: string, formerId: string): Promise<void> {
  const apiUrl = servers.find((server) => server.name === name)?.apiUrl ?? "";
  for (const deadlineMs = performance.now() + rejoinMsMax; performance.now() < deadlineMs; await delay(rejoinPollMs)) {
    const response = await callPeer<PeersResponse>(
      apiUrl,
      await adminTls(),
      "peers",
      {},
      { platform: systemPlatform },
    ).catch(() => undefined);
    if (response?.report?.state.kind === "ready" && response.report.endpoint.id !== formerId) return;
  }
  throw new OperationError("timeout", `${name} has not rejoined`, { remedy: "see `triarch status`" });
}

/** The supervisor's port follows the API port. */
async function supervisorAddresses({ servers, connect }: ClusterConnection): Promise<ReadonlyMap<string, string>> {
  const port = Number(new URL(servers[0]?.apiUrl ?? "").port) + 1;
  const addresses = new Map<string, string>();
  const client = await connect("triarch-drill");
  for (const node of (await client.list<Node>(resourceRefs.nodes).finally(() => client.close())).items) {
    const ip = hostAddresses(node)[0];
    if (ip !== undefined) addresses.set(node.metadata?.name ?? "", hostPort(ip, port));
  }
  for (const { name, apiUrl } of servers) addresses.set(name, `${new URL(apiUrl).hostname}:${port}`);
  return addresses;
}
