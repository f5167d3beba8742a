// The `local` provider of NodePools: a machine is one more worker in cluster.json, which the reconciler then starts.
import {
  limits,
  localTopology,
  removeCredentialsOf,
  requireFreePorts,
  agentInSlot,
  type ClusterSpec,
  type AgentSpec,
} from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { MachineRequest, AgentProvider } from "../controllers/pools/agent-provider.ts";
import { cleanUpNodes } from "../teardown/clean-up.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { setUpAgentNetwork, tearDownAgentNetwork } from "./host-network.ts";
import type { LocalMachine } from "./local-machine.ts";
import { startAgentRuntime } from "./machine.ts";

export function localAgents(
  platform: Platform,
  machine: LocalMachine,
  reconciler: Reconciler,
  pool: string,
): AgentProvider {
  return {
    // Recorded first, so that `triarch down` and a delete call find whatever a failed start has left.
    create: (request) =>
      reconciler.change(async () => {
        const { spec } = machine;
        const worker = nextAgent(spec, pool, request);
        if (spec.runtime === "hollow")
          await requireFreePorts([worker.kubeletPort, worker.kubeletHealthPort], { platform });
        await machine.write({ ...spec, workers: [...spec.workers, worker] });
        if (spec.runtime !== "hollow") await setUpAgentNetwork(platform, spec, worker);
        const { containerd } = machine.topology.workers.find(({ name }) => name === worker.name) ?? {};
        if (containerd !== undefined) await startAgentRuntime(containerd);
      }),
    delete: ({ name }) =>
      reconciler.change(async () => {
        const { spec } = machine;
        const { paths } = machine.topology;
        const worker = spec.workers.find((candidate) => candidate.name === name && candidate.pool === pool);
        if (worker === undefined) return;
        await reconciler.groups.stop(name, "node");
        const alone = localTopology({ ...spec, masters: [], workers: [worker] }, paths);
        await cleanUpNodes({ ...alone, hostProxy: undefined }, { platform });
        if (spec.runtime !== "hollow") await tearDownAgentNetwork(platform, spec, worker);
        await platform.files.rm(paths.member(name), { recursive: true, force: true });
        await machine.write({ ...spec, workers: spec.workers.filter((other) => other !== worker) });
        await removeCredentialsOf(paths, worker, { platform });
      }),
    list: () => Promise.resolve(machine.spec.workers.filter((worker) => worker.pool === pool).map(({ name }) => name)),
  };
}

function nextAgent(spec: ClusterSpec, pool: string, { name, zone, taints }: MachineRequest): AgentSpec {
  const slots = Array.from({ length: limits.agentsMax }, (_, slot) =>
    agentInSlot({ basePort: spec.balancedPort, runtime: spec.runtime, name, slot }),
  );
  const free = slots.find(
    ({ ip, kubeletPort }) => !spec.workers.some((worker) => worker.ip === ip && worker.kubeletPort === kubeletPort),
  );
  if (free === undefined)
    throw new OperationError("unsupported", `a local cluster has at most ${limits.agentsMax} agents`);
  return { ...free, pool, zone, taints: taints.map(({ key, value = "", effect }) => `${key}=${value}:${effect}`) };
}
