// Runs the notifier on a server while an address is set. It is in no process group of the plan, because it must run
// when the host cannot serve, and the host's readiness must not depend on it.
import type { ClusterPaths } from "@triarch/host-files";
import { typedSettings, type HostReport } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { messageOf, type FailureCode } from "@triarch/reporting";
import { HttpFailure, ownProgram, requestJson, socketPath, type Supervisor } from "@triarch/supervisor";
import type { Machine } from "../machine/machine.ts";

const processName = "notifier";
/** Longer than the notifier waits for a receiver. */
const requestTimeoutMs = 14_000;
/** Such a host is no longer of the cluster, whose servers reject it. It would take that for a lost quorum. */
const outsiderCodes: readonly FailureCode[] = ["removed", "wrongCluster"];

export function notifierSocket(platform: Platform, paths: ClusterPaths): string {
  return socketPath(platform, paths, processName);
}

export class NotifierProcess {
  readonly #platform: Platform;
  readonly #machine: Machine;
  readonly #supervisor: Supervisor;

  constructor(platform: Platform, machine: Machine, supervisor: Supervisor) {
    this.#platform = platform;
    this.#machine = machine;
    this.#supervisor = supervisor;
  }

  /** Call it after each pass of the reconciler. */
  async follow(reports: readonly HostReport[]): Promise<void> {
    const command = this.#command(reports);
    if (command?.join("\0") === this.#supervisor.processes.get(processName)?.spec.command.join("\0")) return;
    await this.#supervisor.remove(processName);
    if (command !== undefined) this.#supervisor.add({ name: processName, group: "control", command });
  }

  /** @throws HttpFailure */
  async forward(body: unknown): Promise<unknown> {
    if (!this.#supervisor.processes.has(processName))
      throw new HttpFailure(404, "this server runs no notifier", "run `triarch config set notify URL`", "notRunning");
    const options = { socketPath: notifierSocket(this.#platform, this.#machine.topology.paths), servername: "" };
    const request = { ...options, body, timeoutMs: requestTimeoutMs };
    return requestJson("http://notifier/", request, { platform: this.#platform }).catch((error: unknown) => {
      if (error instanceof HttpFailure) throw error;
      throw new HttpFailure(409, `its notifier does not respond: ${messageOf(error)}`, undefined, "notRunning");
    });
  }

  #command(reports: readonly HostReport[]): readonly [string, ...string[]] | undefined {
    const { topology, hosts } = this.#machine;
    const { notify, heartbeatUrl } = typedSettings(topology.settings);
    if (topology.servers.length === 0 || (notify ?? heartbeatUrl) === undefined) return undefined;
    const isOutsider = reports.every(({ state }) => "code" in state && outsiderCodes.includes(state.code));
    if (isOutsider || hosts.every(({ isFirstJoin }) => isFirstJoin)) return undefined;
    const [node, ...program] = ownProgram();
    const flags = Object.entries({ "data-dir": topology.paths.root, notify, "heartbeat-url": heartbeatUrl }).flatMap(
      ([flag, value]) => (value === undefined ? [] : [`--${flag}`, value]),
    );
    return [node, "--max-semi-space-size=2", "--no-parallel-scavenge", ...program, "notify", "run", ...flags];
  }
}
