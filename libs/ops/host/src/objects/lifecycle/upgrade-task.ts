// Runs `planUpgrade` on the leader. A host sees its turn in the progress, and restarts itself.
import { callApi, type Topology } from "@triarch/data-dir";
import {
  ConditionTimers,
  lifecycleProgress,
  parseUpgradeRequest,
  planUpgrade,
  serverFacts,
  upgradeCondition,
  type HostFacts,
} from "@triarch/host-plan";
import { hostsPath } from "../definitions.ts";
import type { HostStatus } from "../host-objects.ts";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { agentFacts } from "./agent-facts.ts";

interface HostObject {
  readonly metadata: { readonly name: string };
  readonly status?: HostStatus;
}

const hostsPerPage = 200;

export class UpgradeTask implements LeaderTask {
  readonly name = "upgrade";
  readonly #timers = new ConditionTimers();

  async sync(pass: LeaderPass): Promise<boolean> {
    const { cluster, quorum, reports, topology, mayTakeTurn } = pass;
    const request = parseUpgradeRequest(cluster.spec?.operations?.[this.name]);
    const progress = lifecycleProgress(cluster.status?.operations).upgrade;
    if (request === undefined) {
      await pass.writeProgress(undefined);
      return false;
    }
    if (progress?.id === request.id && progress.phase !== "Progressing") return false;
    const servers = serverFacts(quorum.members, reports);
    const hasServerTurn = servers.some(({ name }) => name === progress?.turn);
    const hosts = [...servers, ...(hasServerTurn ? [] : await readAgents(topology, progress?.turn))];
    const condition = upgradeCondition(progress);
    const waitedMs = this.#timers.observe([condition], performance.now()).get(condition) ?? 0;
    const next = planUpgrade({ request, progress, hosts, leader: pass.leader.name, mayTakeTurn, waitedMs });
    await pass.writeProgress(next);
    const news = next.phase === "Complete" ? "complete" : next.message;
    if (news !== "" && news !== progress?.message) pass.say(`upgrade to ${next.version}: ${news}`);
    return next.phase === "Progressing";
  }
}

/** @param only the one agent to read */
async function readAgents(topology: Topology, only: string | undefined): Promise<readonly HostFacts[]> {
  const selection = { limit: String(hostsPerPage), fieldSelector: only === undefined ? "" : `metadata.name=${only}` };
  const objects: HostObject[] = [];
  let next = "";
  do {
    const path = `${hostsPath}?${new URLSearchParams({ ...selection, continue: next }).toString()}`;
    const page = await callApi<{ items: HostObject[]; metadata?: { continue?: string } }>(topology, path);
    // A missing agent counts as removed, so a master that does not serve the kind yet must not pass for an empty list.
    if (page === undefined) throw new Error("Host objects are not served yet");
    objects.push(...page.items);
    next = page.metadata?.continue ?? "";
  } while (next !== "");
  return objects.flatMap(({ metadata, status }) => (status?.role === "agent" ? agentFacts(metadata.name, status) : []));
}
