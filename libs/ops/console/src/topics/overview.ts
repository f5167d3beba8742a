// The overview: one sentence, the servers, and what to type when the cluster does not serve. Pure.
import { commandLine, type Overview, type ServerCard } from "@triarch/console-model";
import { lifecycleProgress } from "@triarch/plans";
import type { ClusterFacts, ServerFacts } from "../cluster/facts.ts";

const problemsMax = 20;
const componentNames: Readonly<Record<string, string>> = {
  "kube-scheduler": "scheduler",
  "kube-controller-manager": "controllers",
};

type Verdict = Pick<Overview, "tone" | "headline" | "nextSteps">;

/** @param flags those that make a command reach this cluster */
export function overviewOf(facts: ClusterFacts, flags: readonly string[]): Overview {
  const { nodes, problems } = facts;
  const ready = nodes?.filter((node) => node.ready).length ?? 0;
  return {
    ...(facts.isAvailable ? servingVerdict(facts) : outageVerdict(facts, flags)),
    isAdministrator: facts.access !== "api",
    isAvailable: facts.isAvailable,
    isStopped: facts.isStopped === true,
    unknown: facts.isAvailable ? (facts.unknown ?? []) : [],
    servers: facts.servers.map((server) => cardOf(server, facts)),
    workers: nodes && { ready, notReady: nodes.length - ready },
    problems: problems.slice(0, problemsMax),
    problemsOmitted: Math.max(0, problems.length - problemsMax),
    backups: facts.backups,
    volumes: facts.volumes ?? [],
    backupRisks: facts.backupRisks ?? [],
  };
}

export function maintenanceOf(name: string, { object }: Pick<ClusterFacts, "object">): string | undefined {
  const { maintenance } = lifecycleProgress(object?.status?.operations);
  return maintenance?.hosts.find((host) => host.name === name && host.phase !== "Rejected")?.phase;
}

function cardOf(server: ServerFacts, facts: ClusterFacts): ServerCard {
  const { name } = server;
  const leases = facts.components.filter(({ server }) => server === name);
  return {
    ...server,
    zone: facts.hosts?.find((host) => host.name === name)?.zone ?? "",
    holds: [
      ...leases.map((lease) => componentNames[lease.name] ?? lease.name),
      ...(facts.virtualIpHolders.includes(name) ? ["virtual IP"] : []),
    ],
    maintenance: maintenanceOf(name, facts),
  };
}

function servingVerdict({ failuresTolerated, problems }: ClusterFacts): Verdict {
  const state = problems.length === 0 ? "is healthy" : `is serving with ${counted(problems.length, "problem")}`;
  const tone = problems.length === 0 && failuresTolerated !== 0 ? "good" : "warning";
  if (failuresTolerated === undefined)
    return { tone, headline: `The cluster ${problems.length === 0 ? "is serving" : state}.`, nextSteps: [] };
  const margin =
    failuresTolerated === 0 ? "no further server failure" : counted(failuresTolerated, "more server failure");
  return { tone, headline: `The cluster ${state} and tolerates ${margin}.`, nextSteps: [] };
}

function outageVerdict(facts: ClusterFacts, flags: readonly string[]): Verdict {
  const { access, servers, problems } = facts;
  const verdict = (headline: string, ...steps: (readonly [string, string])[]): Verdict => ({
    tone: "bad",
    headline,
    nextSteps: steps.map(([when, command]) => ({ when, command })),
  });
  const triarch = (...words: string[]): string => commandLine("triarch", words, access === "remote" ? [] : flags);
  const down = servers.filter(({ role }) => role === "unreachable");
  if (access === "api") {
    const cause =
      down.length === servers.length
        ? "No server responds."
        : "No server is ready, so the quorum may be lost. Running pods continue.";
    return verdict(cause, ["An administrator finds the cause on any server", "triarch status"]);
  }
  if (problems.some(({ code }) => code === "split"))
    return verdict("The cluster is split: its servers have different stores or leaders.", [
      "See which are which",
      triarch("status"),
    ]);
  if (access === "local" && problems.some(({ code }) => code === "notRunning"))
    return verdict("The cluster is not running.", ["Start it", triarch("up", "--detach", "--no-example")]);
  const voters = servers.filter(({ role }) => role !== "learner");
  const [reachable, needed] = [voters.length - down.length, Math.floor(voters.length / 2) + 1];
  if (reachable >= needed)
    return verdict("The cluster has no leader. An election takes a few seconds.", [
      "If it takes longer, check the peer ports",
      triarch("doctor"),
    ]);
  const names = down.map(({ name }) => name).join(", ");
  const survivor = voters.find(({ role }) => role !== "unreachable")?.name;
  const restart =
    access === "local"
      ? ([
          "Restart the processes, and with them the pods",
          `${triarch("down")} && ${triarch("up", "--detach", "--no-example")}`,
        ] as const)
      : ([`On ${names}, once they are powered and connected`, "systemctl restart triarch-server"] as const);
  const where = access === "local" || survivor === undefined ? "" : `, on ${survivor}`;
  return verdict(
    `The quorum is lost: ${reachable} of ${voters.length} servers respond, and ${needed} must. Running pods continue.`,
    restart,
    [`Only if the data of ${names} is gone for good${where}`, triarch("recover")],
  );
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
