// Problems of single hosts, and differences between them. Pure.
import { compareVersions, setting, skewProblem, type UnregisteredHost } from "@triarch/plans";
import { hostStatusOf } from "@triarch/cluster-api";
import { isRollingOut, type NamedHostStatus } from "../cluster/objects.ts";
import type { StatusProblem } from "../cluster/problem.ts";
import { describeDifference, type StatusFacts } from "./facts.ts";

const fingerprintLength = 12;

/** A superseded server that has stopped serving is not a split. It is reported if it is blocked. */
export function splitProblems({ members, reports }: StatusFacts): readonly StatusProblem[] {
  const serving = reports.filter(({ role, isServing }) => role === "server" && isServing);
  const leaders = members.filter(({ role }) => role === "leader").map(({ name }) => name);
  const difference =
    describeDifference(serving, ({ incarnation }) => `incarnation ${incarnation.number}`) ??
    describeDifference(members, ({ storeId }) => (storeId === "" ? undefined : `store ${storeId}`)) ??
    describeDifference(serving, ({ storeId }) => storeId && `store ${storeId}`);
  const rejoin =
    "stop the servers whose data you do not keep, and run `triarch service install server --join URL --rejoin` on them";
  if (difference !== undefined)
    return [{ code: "split", subject: "store", message: `the cluster is split: ${difference}`, remedy: rejoin }];
  if (leaders.length < 2) return [];
  const remedy = `a leader that was cut off steps down within seconds; if this persists, ${rejoin}`;
  return [
    { code: "split", subject: "store", message: `the cluster is split: ${leaders.join(" and ")} each lead`, remedy },
  ];
}

export function keyProblems({ reports, api }: StatusFacts): readonly StatusProblem[] {
  const servers = reports.filter(({ role }) => role === "server");
  const short = (digest: string | undefined) => digest?.replace("sha256:", "").slice(0, fingerprintLength);
  // The servers change their keys one after the other in a rotation, and exchange keyrings that differ by themselves.
  const isRotating = new Set(servers.flatMap(({ installed }) => installed?.keyring ?? [])).size > 1;
  const keys = new Set(isRotating ? [] : servers.flatMap(({ keyFingerprints }) => Object.keys(keyFingerprints)));
  const problems = [...keys].flatMap((key): StatusProblem[] => {
    const difference = describeDifference(servers, ({ keyFingerprints }) => short(keyFingerprints[key]));
    const remedy = `copy pki/${key}.* from a server that has the cluster's key, and restart the others`;
    return difference === undefined
      ? []
      : [{ code: "keysDiffer", subject: "keys", message: `the ${key} key differs: ${difference}`, remedy }];
  });
  const encryption = describeDifference(
    servers,
    ({ settings }) => short(setting(settings.inEffect, "encryption-provider-config")) || "none",
  );
  if (encryption === undefined || isRollingOut(api?.rollout)) return problems;
  const message = `the encryption configuration differs: ${encryption}`;
  const remedy =
    "some servers may not read what others write: restart them with one --encryption-provider-config that lists every key";
  return [...problems, { code: "keysDiffer", subject: "keys", message, remedy }];
}

/** Each host once. Its direct report is more recent than its Host object. */
export function hostsOf({
  reports,
  api,
  viewer,
}: Pick<StatusFacts, "reports" | "api" | "viewer">): readonly NamedHostStatus[] {
  const direct = reports.map((report) => ({ name: report.name, ...hostStatusOf(report) }));
  const stored = [
    ...(viewer === undefined ? [] : (api?.servers ?? [])),
    ...(api?.standbys ?? []),
    ...(api?.agents ?? []),
  ];
  return [...direct, ...stored.filter((host) => !direct.some(({ name }) => name === host.name))];
}

/** An agent is not trusted, so only servers count for the newest version. */
export function skewProblems(facts: StatusFacts): readonly StatusProblem[] {
  const hosts = hostsOf(facts);
  const versions = hosts.flatMap(({ role, version }) => (role === "server" ? (version ?? []) : []));
  const newest = versions.sort(compareVersions).at(-1) ?? "";
  return hosts.flatMap((host): StatusProblem[] => {
    const skew = skewProblem(host, newest);
    if (skew === undefined) return [];
    return [
      {
        code: "versionSkew",
        subject: `machine/${host.name}`,
        message: `${skew.message}, and is rejected`,
        remedy: skew.remedy,
      },
    ];
  });
}

export function hostProblems({
  name,
  state,
  message,
  disagreesOn = [],
  problems = [],
}: NamedHostStatus): readonly StatusProblem[] {
  const subject = `machine/${name}` as const;
  const found: StatusProblem[] = [];
  if (state === "Blocked") found.push({ code: "hostBlocked", subject, message: `${name} is blocked: ${message}` });
  if (disagreesOn.length > 0) {
    found.push({
      code: "hostDisagrees",
      subject,
      message: `${name} disagrees with the cluster on ${disagreesOn.map((flag) => `--${flag}`).join(", ")}`,
      remedy:
        "restart it with the value that `triarch config get` shows, or change all hosts with `triarch config set`",
    });
  }
  const remedy = `run \`triarch doctor\` on ${name}`;
  return [
    ...found,
    ...problems.map((problem): StatusProblem => ({
      code: "hostFailing",
      subject: `machine/${unreachedNodeOf(problem) ?? name}`,
      message: `${name}: ${problem}`,
      remedy,
    })),
  ];
}

/** Every other host reports a node whose pods it cannot reach. One that fails to reach several nodes is itself at fault. */
function unreachedNodeOf(problem: string): string | undefined {
  const clauses = [...problem.matchAll(/cannot reach the pods of ([^:]+): (this host)?/g)];
  const [, names = "", blamesItself] = clauses[0] ?? [];
  return clauses.length === 1 && blamesItself === undefined && /^[a-z0-9.-]{1,253}$/.test(names) ? names : undefined;
}

export function unregisteredProblems({ reports }: StatusFacts): readonly StatusProblem[] {
  const hosts = reports.flatMap(({ unregisteredHosts = [] }) => unregisteredHosts);
  const distinct = new Map(hosts.map((host) => [host.name, host])).values();
  return [...distinct].map((host) => (host.isServer === true ? supersededServer(host) : unregisteredAgent(host)));
}

function supersededServer({ name }: UnregisteredHost): StatusProblem {
  return {
    code: "hostUnregistered",
    subject: `machine/${name}`,
    message: `server ${name} is not part of the restored cluster`,
    remedy: "if it belongs to the cluster, run `triarch service install server --rejoin` on it; otherwise erase it",
  };
}

function unregisteredAgent({ name, hasNode }: UnregisteredHost): StatusProblem {
  const join = "run `triarch token create`, and start it with `triarch service install agent --join URL --token TOKEN`";
  return {
    code: "hostUnregistered",
    subject: `machine/${name}`,
    message: `agent ${name} ${hasNode ? "has no host record" : "joined after the point that was restored"}, and is rejected`,
    remedy: hasNode
      ? `run \`kubectl delete node ${name}\`, which stops its pods; if it belongs to the cluster, then ${join}`
      : `if it belongs to the cluster, ${join}; otherwise stop it`,
  };
}
