// Derives a cluster's problems, and how many more failures it tolerates. Pure.
import { failuresTolerated } from "@triarch/plans";
import { isRollingOut } from "../cluster/objects.ts";
import type { StatusProblem } from "../cluster/problem.ts";
import { removalCommand } from "../cluster/removal.ts";
import { awaitedMachineProblems } from "./awaited-machines.ts";
import { copyProblems } from "./copy-problems.ts";
import type { StatusFacts } from "./facts.ts";
import { failoverProblems } from "./failover-problems.ts";
import {
  hostProblems,
  hostsOf,
  keyProblems,
  skewProblems,
  splitProblems,
  unregisteredProblems,
} from "./host-problems.ts";
import { fullVolumeProblems } from "./full-volumes.ts";
import { lifecycleProblems } from "./lifecycle-problems.ts";
import { memberProblems } from "./members.ts";
import { rotationProblems } from "./rotation-problems.ts";
import { standbyProblems } from "./standby-problems.ts";
import { absentMachines, fullMachines, attributeToQuorum } from "./subjects.ts";
import { backupProblems } from "../backup-state/snapshots.ts";
import { virtualIpProblems } from "./virtual-ip.ts";
import { fillingProblems } from "./filling-claims.ts";

/** Orders the problems: this machine, the store, the hosts, and then those that are not urgent. */
export function clusterProblems(facts: StatusFacts): readonly StatusProblem[] {
  const remedy = "try again; if it persists, see the API server's log";
  const [absent, full] = [absentMachines(facts), fullMachines(facts)];
  const servers = new Set(
    [...facts.members, ...hostsOf(facts).filter(({ role }) => role === "server")].map(({ name }) => name),
  );
  const claims = facts.api?.claimListing?.claims ?? [];
  return attributeToQuorum([
    ...machineProblems(facts),
    ...splitProblems(facts),
    ...storeProblems(facts),
    ...(facts.viewer?.problems ?? []),
    ...virtualIpProblems(facts.virtualIp, facts.api !== undefined),
    ...facts.failedReads.map((message): StatusProblem => ({ code: "readFailed", subject: "status", message, remedy })),
    ...(facts.api?.failures ?? []),
    ...skewProblems(facts),
    ...keyProblems(facts),
    ...hostsOf(facts).flatMap(hostProblems),
    ...unregisteredProblems(facts),
    ...nodeProblems(facts, servers),
    ...failoverProblems(facts.api?.nodes ?? [], absent),
    ...fillingProblems(facts.api?.nodes ?? []),
    ...awaitedMachineProblems(facts.api?.holders ?? [], servers),
    ...(facts.api?.volumeProblems ?? []),
    ...fullVolumeProblems(claims),
    ...(facts.api?.applicationProblems ?? []),
    ...standbyProblems(facts.api?.claimListing, facts.nowMs, { absent, full }),
    ...rolloutProblems(facts),
    ...rotationProblems(facts),
    ...lifecycleProblems(facts),
    ...manifestProblems(facts),
    ...backupProblems(facts, full),
    ...copyProblems(claims, facts.backups?.volumes?.location, facts.nowMs, full),
  ]);
}

/** How many more voters may fail. Null without a quorum, on an agent, and if the members cannot be reached from here. */
export function toleratedFailures({ members, reports }: StatusFacts): number | null {
  const leader = members.find(({ role }) => role === "leader");
  if (leader === undefined) return null;
  const learners = reports.filter(({ memberRole }) => memberRole === "learner").map(({ name }) => name);
  const voters = members.filter(({ name, role }) =>
    role === "unreachable" ? !learners.includes(name) : role !== "learner",
  );
  return failuresTolerated(
    voters.length,
    voters.filter(({ role, storeId }) => role !== "unreachable" && storeId === leader.storeId).length,
  );
}

function machineProblems({ machine }: StatusFacts): readonly StatusProblem[] {
  if (machine === undefined) return [];
  const { root, command, isSupervised, processes, overdueCertificates } = machine;
  const subject = `machine/${machine.name}` as const;
  const problems: StatusProblem[] = [];
  if (!isSupervised && processes.length === 0)
    problems.push({
      code: "notRunning",
      subject,
      message: `triarch is not running in ${root}`,
      remedy: `start it with \`triarch ${command}\``,
    });
  else if (!isSupervised) {
    problems.push({
      code: "notRunning",
      subject,
      message: `the supervisor is gone, and ${processes.length} processes are still running unsupervised`,
      remedy: `\`triarch ${command}\` restarts them and \`triarch down\` stops them`,
    });
  }
  for (const { name, host = machine.name, lastExit, logFile } of processes.filter(({ state }) => state === "backoff"))
    problems.push({
      code: "processExited",
      subject: `machine/${host}`,
      message: `${name} exited (${lastExit})`,
      remedy: `see ${logFile}`,
    });
  if (overdueCertificates > 0) {
    const message = `${overdueCertificates} certificates are expired or overdue for renewal`;
    problems.push({ code: "certificatesOverdue", subject, message, remedy: "see `triarch certs check`" });
  }
  return problems;
}

function storeProblems({ machine, members, reports, viewer }: StatusFacts): readonly StatusProblem[] {
  const isStopped = machine?.command === "up" && machine.processes.length === 0;
  if (members.length === 0 || isStopped) return [];
  const isSilent = members.every(({ role }) => role === "unreachable");
  if (machine === undefined && isSilent && reports.some(({ hasQuorum }) => hasQuorum)) {
    const message = `the servers report a quorum, but ${members.map(({ etcdUrl }) => etcdUrl).join(", ")} cannot be reached`;
    return [
      {
        code: "etcdUnreachable",
        subject: "status",
        message,
        remedy: "open the etcd port to this machine, or run the command on a server",
      },
    ];
  }
  // A viewer has members only if the API has just served, and the Hosts name a new leader a little later.
  return memberProblems(members).filter(({ subject }) => viewer === undefined || subject !== "quorum");
}

function nodeProblems({ api }: StatusFacts, servers: ReadonlySet<string>): readonly StatusProblem[] {
  return (api?.nodes ?? [])
    .filter(({ ready }) => !ready)
    .map(({ name, networkProblem, runtime }): StatusProblem => {
      const [code, subject] = ["nodeNotReady", `machine/${name}`] as const;
      if (networkProblem !== undefined)
        return { code, subject, message: `node ${name} is not ready: ${networkProblem}` };
      const deletion = `\`${removalCommand(name, servers)}\` if it is gone for good`;
      if (runtime !== "")
        return {
          code,
          subject,
          message: `node ${name} is not ready`,
          remedy: `run \`triarch doctor\` on it, or ${deletion}`,
        };
      const remedy = `join its machine with \`--name ${name}\`, which keeps its labels and volumes, or run ${deletion}`;
      return { code, subject, message: `node ${name} is not ready, and has had no host in this cluster`, remedy };
    });
}

/** Servers with the same problem share a line. */
function manifestProblems({ api }: StatusFacts): readonly StatusProblem[] {
  const found = (api?.manifests ?? []).flatMap(({ server, problems }) =>
    problems.map((problem) => ({ server, problem })),
  );
  return [...Map.groupBy(found, ({ problem }) => problem)].map(([problem, reporters]) => ({
    code: "manifestFailed",
    subject: "manifests",
    message: `manifests on ${reporters.map(({ server }) => server).join(", ")}: ${problem}`,
  }));
}

function rolloutProblems({ api, members, reports }: StatusFacts): readonly StatusProblem[] {
  const rollout = api?.rollout;
  if (rollout?.phase === "Rejected" || rollout?.phase === "RolledBack") {
    const message = `the last change of settings was ${rollout.phase === "Rejected" ? "rejected" : "rolled back"}: ${rollout.message}`;
    return [
      {
        code: "rolloutFailed",
        subject: "settings",
        message,
        remedy: "correct or reset the setting with `triarch config set`",
      },
    ];
  }
  if (!isRollingOut(rollout)) return [];
  return members.flatMap(({ name, role }): StatusProblem[] => {
    const state = reports.find((report) => report.name === name)?.state.kind;
    if (role === "learner" || state === "ready" || (state === "starting" && name === rollout?.turn)) return [];
    const remedy = `bring it back, or run \`triarch member remove ${name}\``;
    return [
      {
        code: "rolloutStuck",
        subject: `machine/${name}`,
        message: `a change of settings is waiting for ${name}`,
        remedy,
      },
    ];
  });
}
