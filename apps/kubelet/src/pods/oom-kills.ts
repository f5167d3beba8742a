// Finds the OOM kills that a runtime missed. With the systemd driver, systemd can remove a container's cgroup before the
// runtime has read its counter. The pod's cgroup outlives the container and, on cgroup v2, counts the kills below it.
import type { Pod } from "@triarch/apimachinery";
import { exitReasonOf, type ContainerRecord } from "@triarch/cri";
import type { PodCgroups } from "@triarch/machine";
import { statusNamed, uidOf } from "../model/pod-containers.ts";

const oomKilled = "OOMKilled";

/** The OOM kills of one pod. */
export class OomKills {
  readonly #cgroups: Pick<PodCgroups, "oomKills"> | undefined;
  /** Whether each container that died of SIGKILL was killed for memory, by container id. */
  readonly #verdicts = new Map<string, boolean>();
  /** The kills that have been attributed to a container. */
  #attributed = 0;

  constructor(cgroups: Pick<PodCgroups, "oomKills"> | undefined) {
    this.#cgroups = cgroups;
  }

  /** The kubelet is stopping these containers, so a SIGKILL is its own. */
  stopping(records: readonly ContainerRecord[]): void {
    for (const { id, state } of records) if (state.kind === "running") this.#verdicts.set(id, false);
  }

  /** Returns the record with the reason `OOMKilled` if a kill in the pod's cgroup explains its exit. */
  async correct(pod: Pod, record: ContainerRecord): Promise<ContainerRecord> {
    const { id, state } = record;
    if (state.kind !== "exited" || exitReasonOf(state.exitCode, true) !== oomKilled) return record;
    const verdict = this.#verdicts.get(id) ?? (await this.#decide(pod, record));
    this.#verdicts.set(id, verdict);
    return verdict ? { ...record, state: { ...state, reason: oomKilled } } : record;
  }

  forget(id: string): void {
    this.#verdicts.delete(id);
  }

  async #decide(pod: Pod, { id, name }: ContainerRecord): Promise<boolean> {
    const count = (await this.#cgroups?.oomKills(uidOf(pod))) ?? 0;
    const isNew = count > this.#attributed;
    this.#attributed = count;
    // An earlier kubelet may have reported this exit, and the cgroup may be gone by now.
    const status = statusNamed(pod, name);
    const exits = [status?.state?.terminated, status?.lastState?.terminated];
    const reported = exits.find((exit) => exit?.containerID?.endsWith(`://${id}`) === true);
    return reported === undefined ? isNew : reported.reason === oomKilled;
  }
}
