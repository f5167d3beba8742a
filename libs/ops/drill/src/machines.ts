// The machines that run the cluster's processes, as a drill controls them.
import { replaceServer } from "@triarch/admin";
import { assertDefined } from "@triarch/base";
import { requireDataDirectory, topologyOf, type ClusterPaths } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import type { Progress } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { injectFault, machineState, type ActiveFault, type Fault, type MachineState } from "@triarch/supervisor";
import type { Target } from "./scenario.ts";

export interface Machines {
  /** Faults then need `--yes`. */
  readonly mayServeUsers: boolean;
  /** Whether the clock of this process can be skewed alone. */
  hasOwnClock(target: Target): boolean;
  /** The key of a target in `MachineState.runs`. */
  processOf(target: Target): string;
  /** The combined state of all machines. */
  state(): Promise<MachineState>;
  inject(target: Target, fault: Fault): Promise<ActiveFault>;
  /** What runs on a server. */
  targetsOf(server: ServerEndpoint): Promise<readonly Target[]>;
  /** The guards that run on a server's machine. */
  guardsBeside(server: ServerEndpoint): Promise<readonly Target[]>;
  /** @param durationMs after which a server that cannot be reached heals itself */
  loseServer(server: ServerEndpoint, durationMs: number): Promise<ActiveFault>;
  /**
   * Takes a node's machine off the network, and leaves it running.
   * @param node.hasOwnAddress false if it is on loopback. Its kubelet and guard are then stopped in place of a link.
   * @param durationMs after which it returns by itself
   */
  loseMachine(
    node: { readonly name: string; readonly hasOwnAddress: boolean },
    durationMs: number,
  ): Promise<ActiveFault>;
  /** Deletes a member's data, and resolves when the server votes again under a new id. */
  replaceMember(name: string): Promise<unknown>;
}

/** The one machine of a cluster made by `triarch up`. */
export function localMachine(paths: ClusterPaths, progress: Progress): Machines {
  const processOf = ({ component, owner }: Target): string =>
    component === "kubelet" || component === "guard" ? `${owner}-${component}` : owner;
  const targetsOf = async ({ name }: ServerEndpoint): Promise<readonly Target[]> => {
    const { servers } = topologyOf(await requireDataDirectory(paths.root, ["local"], { platform: systemPlatform }));
    const apiServer = assertDefined(
      servers.find((candidate) => candidate.name === name),
      `${name} is a server`,
    );
    return [
      { component: "apiserver", owner: name },
      { component: "scheduler", owner: apiServer.scheduler.identity },
      { component: "controller-manager", owner: apiServer.controllerManager.identity },
    ];
  };
  return {
    mayServeUsers: false,
    hasOwnClock: () => true,
    processOf,
    targetsOf,
    guardsBeside: async () => {
      const processes = Object.keys((await machineState(paths)).runs);
      const nodes = processes.flatMap((name) => /^(.+)-guard$/.exec(name)?.[1] ?? []);
      return nodes.map((owner) => ({ component: "guard", owner }));
    },
    // The servers share the machine's link and its supervisor.
    loseServer: async (server) => {
      const freeze = (target: Target) =>
        injectFault(paths.root, { process: processOf(target), fault: { kind: "hang" } });
      return together((await targetsOf(server)).map(freeze));
    },
    loseMachine: async ({ name, hasOwnAddress }, durationMs) => {
      if (hasOwnAddress)
        return injectFault(paths.root, { process: `${name}-kubelet`, fault: { kind: "unplug", durationMs } });
      return together(
        ["guard", "kubelet"].map((part) =>
          injectFault(paths.root, { process: `${name}-${part}`, fault: { kind: "kill" } }),
        ),
      );
    },
    state: () => machineState(paths),
    inject: (target, fault) => injectFault(paths.root, { process: processOf(target), fault }),
    // It ignores the drill's signal, so that Ctrl-C does not leave the member half replaced.
    replaceMember: (name) =>
      replaceServer(
        name,
        { dataDir: paths.root, deleteData: true, progress, signal: AbortSignal.timeout(180_000) },
        { platform: systemPlatform },
      ),
  };
}

/** If one injection fails, the others are healed. */
export async function together(injections: readonly Promise<ActiveFault>[]): Promise<ActiveFault> {
  const results = await Promise.allSettled(injections);
  const faults = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const heal = async (): Promise<void> => void (await Promise.all(faults.map((fault) => fault.heal())));
  const failure = results.find((result) => result.status === "rejected");
  if (failure === undefined) return { atMs: Math.min(...faults.map(({ atMs }) => atMs)), heal };
  await heal();
  throw failure.reason;
}
