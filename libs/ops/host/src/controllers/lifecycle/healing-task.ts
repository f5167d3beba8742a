// Runs `planHealing` on the leader: finds the voters that are down, changes the members, and cleans up.
import { revokedRecord } from "@triarch/auth";
import { assertNever } from "@triarch/base";
import type { HostRegistry } from "@triarch/cluster-api";
import {
  ConditionTimers,
  excusedHosts,
  healingConditions,
  lifecycleProgress,
  planHealing,
  serverFacts,
  typedSettings,
  type HealingAction,
  type HealingView,
  type ServerFacts,
} from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

const probeTimeoutMs = 1_000;

export class HealingTask implements LeaderTask {
  readonly name = "healing";
  readonly #timers = new ConditionTimers();

  async sync(pass: LeaderPass): Promise<boolean> {
    const { cluster, topology, quorum, mayTakeTurn } = pass;
    const servers = serverFacts(quorum.members, pass.reports);
    const view: HealingView = {
      progress: lifecycleProgress(cluster.status?.operations).healing,
      servers,
      leader: pass.leader.name,
      down: await downVoters(pass, servers),
      excused: excusedHosts(cluster.status ?? {}),
      mayTakeTurn,
      replaceAfterMs: typedSettings(topology.settings).serverReplaceAfterMs,
    };
    const agesMs = this.#timers.observe(healingConditions(view), pass.clock.monotonicMs());
    const { cleanUp, progress, action } = planHealing(view, agesMs);
    if (cleanUp !== undefined) await removeHost(pass.registry, cleanUp);
    await pass.writeProgress(progress);
    if (action !== undefined) await changeMembers(pass, action);
    return action !== undefined;
  }
}

/** A server can work without its supervisor, so a voter that does not report is probed once a standby could replace it. */
async function downVoters(pass: LeaderPass, servers: readonly ServerFacts[]): Promise<readonly string[]> {
  const isServing = (id: string) => pass.reports.some(({ endpoint, isApiReady }) => endpoint.id === id && isApiReady);
  const suspects = servers.filter(({ id, role }) => role === "voter" && !isServing(id)).map(({ id }) => id);
  if (!servers.some(({ isStandby }) => isStandby)) return suspects;
  const probes = suspects.map(async (id) => ((await followsLeader(pass, id)) ? [] : [id]));
  return (await Promise.all(probes)).flat();
}

async function followsLeader({ quorum, store }: LeaderPass, id: string): Promise<boolean> {
  const url = quorum.servers.find((server) => server.id === id)?.etcdUrl;
  if (url === undefined) return false;
  const status = await store.call({ url, timeoutMs: probeTimeoutMs }, (client) =>
    client.status().catch(() => undefined),
  );
  return status?.header?.memberId.toString(16) === id && status.leader.toString(16) === quorum.leaderId;
}

async function changeMembers(pass: LeaderPass, action: HealingAction): Promise<void> {
  const learnerId = BigInt(`0x${action.standby.id}`);
  await pass.store.change(pass.leader.endpoint.etcdUrl, (client) =>
    action.kind === "promote"
      ? client.memberPromote(learnerId)
      : client.memberReplace({ learnerId, removedId: BigInt(`0x${action.voter.id}`) }),
  );
  pass.logger.warn({ member: action.standby.name }, `standby ${action.standby.name} now votes ${purposeOf(action)}`);
}

function purposeOf(action: HealingAction): string {
  switch (action.kind) {
    case "replace":
      return `in place of ${action.voter.name}, which was down`;
    case "exchange":
      return `in place of ${action.voter.name}, to spread the voters over zones`;
    case "promote":
      return "to make the number of voters odd";
    default:
      return assertNever(action);
  }
}

/** Frees its name and address, and revokes its kubelet's certificate, as `triarch member remove` does. */
async function removeHost(registry: HostRegistry, name: string): Promise<void> {
  const record = await registry.get(name);
  // The name comes from the status. An agent that belongs to the cluster was never a replaced server.
  if (record?.role === "agent" && record.nodeUid !== "") return;
  if (record?.role === "server") await registry.put(revokedRecord(record));
  const node = await registry.node(name);
  if (node !== undefined) await registry.deleteNode(node);
}
