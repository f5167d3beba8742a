// Runs the steps of one round, and leaves the cluster healthy.
import { messageOf } from "@triarch/base";
import { formatStep } from "./scenario-file.ts";
import type { Step } from "./scenario.ts";
import { converge } from "./site/operator.ts";
import type { Site } from "./site/site.ts";
import type { Status } from "./site/status.ts";
import { kindOf } from "./steps/kinds.ts";
import type { Context } from "./steps/step-kind.ts";
import { demand, Violation } from "./violation.ts";

/** Promise 3. Requests to the failed server account for two timeouts of it. */
const pauseSecondsMax = 35;
/** For a command that has failed beside other steps, whose operations may still be running. */
const repeatSeconds = 60;

type Actors = Pick<Context, "site" | "cloud" | "writer">;

export async function runRound(actors: Actors, steps: readonly Step[], before: Status): Promise<Status> {
  const { site, writer } = actors;
  let roles = rolesIn(site, before);
  site.say(
    Object.entries(roles)
      .map(([role, { name }]) => `${role} ${name}`)
      .join(", "),
  );
  let mayPause = serversAtRisk(steps) > (before.failuresTolerated ?? 0);
  const allowOutage = (): void => void (mayPause = true);
  const run = async (step: Step, isRepeated: boolean): Promise<void> => {
    site.say(`${isRepeated ? "again" : "begin"}: ${formatStep(step)}`);
    const operate = operator(site, isRepeated ? 0 : Number(step.parameters["interrupt"] ?? 0));
    const isAlone = steps.length === 1;
    await kindOf(step.kind).run(step.parameters, { ...actors, roles, operate, isRepeated, isAlone, allowOutage });
    site.say(`done: ${step.kind}`);
  };

  writer.start();
  const failed: Step[] = [];
  const attempt = async (step: Step): Promise<void> => {
    await site.time.sleep(Number(step.parameters["after"]));
    try {
      await run(step, false);
    } catch (error) {
      if (error instanceof Violation || kindOf(step.kind).isAccident) throw error;
      const hasExcuse = steps.length > 1 || step.parameters["interrupt"] !== 0;
      demand(hasExcuse, "no dead end", `${step.kind} failed on a healthy cluster: ${messageOf(error)}`);
      site.say(`failed: ${step.kind}: ${messageOf(error)}`);
      failed.push(step);
    }
  };
  await Promise.all(steps.map(attempt));
  for (const step of failed) {
    await site.time.within(repeatSeconds, "no dead end", async () => {
      const status = await converge(site);
      // A rebuild destroys the machines that had the roles.
      if (!Object.values(roles).some((host) => host.role === "server" && site.hosts.has(host)))
        roles = rolesIn(site, status);
      await run(step, true);
    });
  }
  const after = await converge(site);
  await writer.stop();
  const pause = `writes paused for up to ${writer.longestPauseSeconds.toFixed(1)} s`;
  demand(mayPause || writer.longestPauseSeconds <= pauseSecondsMax, "one failure", pause);
  site.say(`healthy; ${pause}`);
  return after;
}

/** An accident beside the removal or the maintenance of another server is a second failure. */
function serversAtRisk(steps: readonly Step[]): number {
  return steps.filter(
    ({ kind, parameters: { host = "agent" } }) => host !== "agent" && host !== "pool" && kind !== "unmounted-disk",
  ).length;
}

function rolesIn(site: Site, { members, virtualIp }: Status): Context["roles"] {
  const leader = members.find(({ role }) => role === "leader")?.name;
  return {
    leader: site.named(leader),
    follower: site.named(members.findLast(({ role }) => role === "follower")?.name ?? leader),
    holder: site.named(virtualIp?.holders[0] ?? leader),
    agent: site.agent,
  };
}

function operator(site: Site, interruptSeconds: number): Context["operate"] {
  return async (host, ...args) => {
    if (interruptSeconds > 0) {
      site.say(`${host.name}$ timeout -s KILL ${interruptSeconds} triarch ${args.join(" ")}`);
      const { exitCode, stdout } = await host.attempt(args, interruptSeconds);
      if (exitCode === 0) return stdout;
    }
    return host.triarch(...args);
  };
}
