// What this machine allows that some tests need.
import { tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Machine } from "./selection.ts";
import type { RuntimeName } from "./target.ts";

export async function examineMachine(runtime: RuntimeName, disposable: boolean): Promise<Machine> {
  const succeeds = async (script: string): Promise<boolean> =>
    (await tryCommand("sh", ["-c", script], { platform })).exitCode === 0;
  const cdiChecks = {
    docker: "docker info | grep -q 'CDI spec directories'",
    cri: "containerd config default | grep -q 'enable_cdi = true'",
    crio: "true",
  };
  return {
    hasCdi: await succeeds(cdiChecks[runtime]),
    disposable,
    usesDocker: runtime === "docker",
    lowersOomScores: await succeeds("echo -997 >/proc/self/oom_score_adj"),
    hasDummyLinks: await succeeds("unshare --net ip link add probe type dummy"),
    hasTestHandler: runtime === "docker" && (await succeeds("docker info | grep -q 'Runtimes:.*test-handler'")),
  };
}
