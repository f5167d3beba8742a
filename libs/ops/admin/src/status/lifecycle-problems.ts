// What `status` says about upgrades, maintenance, standbys and zones. Pure.
import { isAdmitted, zoneWithMajority } from "@triarch/plans";
import type { StatusProblem } from "../cluster/problem.ts";
import type { StatusFacts } from "./facts.ts";

export function lifecycleProblems(facts: StatusFacts): readonly StatusProblem[] {
  return [...upgradeProblems(facts), ...maintenanceProblems(facts), ...standbyProblems(facts), ...zoneProblems(facts)];
}

function upgradeProblems({ api }: StatusFacts): readonly StatusProblem[] {
  const upgrade = api?.lifecycle?.upgrade;
  if (upgrade?.phase !== "Failed") return [];
  const message = `the upgrade to ${upgrade.version} stopped: ${upgrade.message}`;
  return [
    { code: "upgradeFailed", subject: "upgrade", message, remedy: upgrade.remedy ?? "run `triarch upgrade` again" },
  ];
}

/** A forgotten maintenance holds up other operations, and keeps a dead voter from being replaced. */
function maintenanceProblems({ api }: StatusFacts): readonly StatusProblem[] {
  return (api?.lifecycle?.maintenance?.hosts ?? []).filter(isAdmitted).map(({ name, phase, message }) => ({
    code: "maintenance",
    subject: `machine/${name}`,
    message: `${name} is in maintenance${phase === "Drained" ? "" : `, and not drained yet${message && `: ${message}`}`}`,
    remedy: `end it with \`triarch host maintenance ${name} off\``,
  }));
}

function standbyProblems({ api }: StatusFacts): readonly StatusProblem[] {
  return (api?.standbys ?? [])
    .filter(({ state }) => state === "Unreachable")
    .map(({ name }) => ({
      code: "standbyDown",
      subject: `machine/${name}`,
      message: `standby ${name} does not respond, so it cannot replace a voter`,
      remedy: `start it, or run \`triarch member remove ${name}\` if it is gone for good`,
    }));
}

/** The zone of a voter that does not respond is unknown. */
function zoneProblems({ members, reports }: StatusFacts): readonly StatusProblem[] {
  const voters = members
    .filter(({ role }) => role !== "learner")
    .map(({ name }) => ({ name, zone: reports.find((report) => report.name === name)?.zone }));
  const zone = zoneWithMajority(voters);
  if (zone === undefined) return [];
  const names = voters.filter((voter) => voter.zone === zone).map(({ name }) => name);
  return [
    {
      code: "zoneMajority",
      subject: "zones",
      message: `zone ${zone} holds ${names.length} of ${voters.length} voters (${names.join(", ")}), so its loss ends the quorum`,
      remedy: "join a server in another zone with --standby, and it takes over a vote",
    },
  ];
}
