// Runs `planUpgrade` on the leader. A host sees its turn in the progress, and restarts itself.
import { type HostObject, listObjects, objectRefs } from "@triarch/cluster-api";
import type { KubeClient } from "@triarch/client";
import {
  ConditionTimers,
  lifecycleProgress,
  parseUpgradeRequest,
  planUpgrade,
  serverFacts,
  upgradeCondition,
  type HostFacts,
} from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { agentFacts } from "./agent-facts.ts";

export class UpgradeTask implements LeaderTask {
  readonly name = "upgrade";
  readonly #timers = new ConditionTimers();

  async sync(pass: LeaderPass): Promise<boolean> {
    const { cluster, quorum, reports, kube, clock, mayTakeTurn } = pass;
    const request = parseUpgradeRequest(cluster.spec?.operations?.[this.name]);
    const progress = lifecycleProgress(cluster.status?.operations).upgrade;
    if (request === undefined) {
      await pass.writeProgress(undefined);
      return false;
    }
    if (progress?.id === request.id && progress.phase !== "Progressing") return false;
    const servers = serverFacts(quorum.members, reports);
    const hasServerTurn = servers.some(({ name }) => name === progress?.turn);
    const hosts = [...servers, ...(hasServerTurn ? [] : await readAgents(kube, progress?.turn))];
    const condition = upgradeCondition(progress);
    const waitedMs = this.#timers.observe([condition], clock.monotonicMs()).get(condition) ?? 0;
    const next = planUpgrade({ request, progress, hosts, leader: pass.leader.name, mayTakeTurn, waitedMs });
    await pass.writeProgress(next);
    const news = next.phase === "Complete" ? "complete" : next.message;
    const level = next.phase === "Failed" ? "error" : "info";
    if (news !== "" && news !== progress?.message)
      pass.logger[level]({ version: next.version, phase: next.phase }, `upgrade to ${next.version}: ${news}`);
    return next.phase === "Progressing";
  }
}

/** A missing agent counts as removed. @param only the one agent to read */
async function readAgents(kube: KubeClient, only: string | undefined): Promise<readonly HostFacts[]> {
  const selection = only === undefined ? {} : { fieldSelector: `metadata.name=${only}` };
  const objects = await listObjects<HostObject>(kube, objectRefs.hosts, selection);
  return objects.flatMap(({ metadata, status }) => (status?.role === "agent" ? agentFacts(metadata.name, status) : []));
}
