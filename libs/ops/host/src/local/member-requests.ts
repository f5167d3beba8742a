// The supervisor's side of `member add`, `remove` and `replace`. It changes only the desired state: cluster.json, the
// bridge's addresses and the stores' folders. The reconciler does the rest, as it does on a server.
import {
  configFileOf,
  limits,
  serverInSlot,
  serverPorts,
  requireFreePorts,
  slotOf,
  type ClusterPaths,
  type ClusterSpec,
  type ServerSpec,
} from "@triarch/host-files";
import { runCommand } from "@triarch/machine";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { SupervisorOptions } from "@triarch/supervisor";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { bridgeName } from "./host-network.ts";
import { withPinnedIds, type LocalMachine } from "./local-machine.ts";

export interface MemberRequest {
  readonly name: string;
  readonly promote?: boolean;
  readonly deleteData?: boolean;
  readonly logLevel?: string;
  /** The member to replace. If the server has another one by now, it has replaced itself. */
  readonly memberId?: string;
}

export function memberRequests(
  platform: Platform,
  machine: LocalMachine,
  reconciler: () => Reconciler,
): NonNullable<SupervisorOptions["requests"]> {
  const between = (task: (request: MemberRequest) => Promise<unknown>) => async (body: unknown) => {
    const result = await reconciler().change(() => task(body as MemberRequest));
    await reconciler().pass();
    return result;
  };
  const stop = async (name: string): Promise<void> => {
    for (const group of ["control", "apiserver"] as const) await reconciler().groups.stop(name, group);
  };
  return {
    "add-server": between((request) => addServer(platform, machine, request)),
    "remove-server": between(async ({ name, deleteData }) => {
      const spec = withPinnedIds(machine.spec);
      const { paths } = machine.topology;
      await machine.write({ ...spec, masters: spec.masters.filter((server) => server.name !== name) });
      await machine.writeFiles();
      await stop(name);
      machine.serverLogLevels.delete(name);
      await platform.files.rm(configFileOf(paths, name), { force: true });
      if (deleteData === true) await platform.files.rm(paths.member(name), { recursive: true, force: true });
    }),
    "replace-server": between(async ({ name, deleteData, memberId, logLevel }) => {
      machine.serverLogLevels.set(name, logLevel);
      const { membership } = machine.hosts.find((host) => host.name === name) ?? {};
      if (membership?.kind === "removed") await machine.record(name, { membership: { kind: "joining" } });
      if (membership?.kind !== "member" || membership.id !== memberId) return;
      await stop(name);
      await machine.record(name, {
        membership: { kind: "joining", replaces: { id: membership.id, storeId: membership.storeId } },
      });
      if (deleteData === true)
        await platform.files.rm(machine.topology.paths.member(name), { recursive: true, force: true });
    }),
  };
}

async function addServer(
  platform: Platform,
  machine: LocalMachine,
  { name, promote, logLevel }: MemberRequest,
): Promise<void> {
  const spec = withPinnedIds(machine.spec);
  requireFreeName(platform, spec, machine.topology.paths, name);
  const server = { ...nextServer(spec, name), staysLearner: promote === false || undefined };
  await requireFreePorts(serverPorts(server), { platform });
  if (server.advertiseIp !== undefined) {
    await runCommand("ip", ["addr", "replace", `${server.advertiseIp}/24`, "dev", bridgeName(spec.clusterId)], {
      platform,
    });
  }
  const servers = [...spec.masters, server].sort((left, right) => slotOf(spec, left) - slotOf(spec, right));
  machine.serverLogLevels.set(name, logLevel);
  await machine.write({ ...spec, masters: servers });
}

function nextServer(spec: ClusterSpec, name: string): ServerSpec {
  const taken = new Set(spec.masters.map((server) => slotOf(spec, server)));
  const slot = Array.from({ length: limits.serversMax }, (_, i) => i).find((i) => !taken.has(i));
  if (slot === undefined) {
    throw new OperationError("unsupported", `a local cluster has at most ${limits.serversMax} servers`, {
      remedy: "remove one first",
    });
  }
  const peerPorts = new Set(spec.masters.map(({ peerPort }) => peerPort));
  const server = serverInSlot({ basePort: spec.balancedPort, runtime: spec.runtime, name, slot });
  return {
    ...server,
    peerPort: peerPortsOf(spec).find((port) => port >= server.peerPort && !peerPorts.has(port)) ?? server.peerPort,
  };
}

/** The ports that servers may have. In a stored cluster, a server's need not be that of its slot. */
function peerPortsOf(spec: ClusterSpec): readonly number[] {
  return Array.from({ length: 10 }, (_, i) => spec.balancedPort + 20 + i);
}

function requireFreeName(platform: Platform, spec: ClusterSpec, paths: ClusterPaths, name: string): void {
  const others = [...spec.masters, ...spec.workers].map((host) => host.name);
  if (
    !/^[a-z][a-z0-9-]{0,30}$/.test(name) ||
    /^(scheduler|controller-manager|balancer|host-proxy|supervisor)/.test(name)
  ) {
    throw new OperationError("usage", `"${name}" cannot be a server's name`, {
      remedy: "use lower-case letters, digits and dashes, such as m4",
    });
  }
  if (others.includes(name)) {
    throw new OperationError("alreadyExists", `there is a member ${name} already`, {
      remedy: "choose another name, or `member replace`",
    });
  }
  if (platform.files.existsSync(paths.member(name))) {
    throw new OperationError("alreadyExists", `${paths.member(name)} already exists; it belongs to a removed server`, {
      remedy: "delete or move it, or choose another name",
    });
  }
}
