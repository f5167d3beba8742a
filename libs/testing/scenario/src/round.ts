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
import { nodesByWriters } from "./workload/volume-writers.ts";

/** Promise 3. Requests to the failed server account for two timeouts of it. */
const pauseSecondsMax = 35;
/** For a command that has failed beside other steps, whose operations may still be running. */
const repeatSeconds = 60;

type Actors = Pick<Context, "site" | "cloud" | "writer">;

export async function runRound(actors: Actors, steps: readonly Step[], before: Status): Promise<Status> {
  const { site, writer } = actors;
  let roles = await rolesIn(actors, before);
  site.say(
    Object.entries(roles)
      .map(([role, { name }]) => `${role} ${name}`)
      .join(", "),
  );
  let mayPause = serversAtRisk(steps, roles) > (before.failuresTolerated ?? 0);
  const allowOutage = (): void => void (mayPause = true);
  const ends = new Map(steps.map((step) => [step, Promise.withResolvers<void>()]));
  const run = async (step: Step, isRepeated: boolean): Promise<void> => {
    site.say(`${isRepeated ? "again" : "begin"}: ${formatStep(step)}`);
    const interruptSeconds = isRepeated ? 0 : Number(step.parameters["interrupt"] ?? 0);
    const others = steps.filter((other) => other !== step);
    const afterSeconds = Number(step.parameters["after"]);
    const otherAccidents = Promise.all(
      others.filter(({ kind }) => kindOf(kind).isAccident).flatMap((other) => ends.get(other)?.promise ?? []),
    );
    const context = {
      ...actors,
      roles,
      operate: operator(site, interruptSeconds),
      commandRunsMax: interruptSeconds > 0 ? 2 : 1,
      isRepeated,
      before,
      afterSeconds,
      others,
      otherAccidents,
      allowOutage,
    };
    await kindOf(step.kind).run(step.parameters, context);
    site.say(`done: ${step.kind}`);
    ends.get(step)?.resolve();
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
        roles = await rolesIn(actors, status);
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
function serversAtRisk(steps: readonly Step[], roles: Context["roles"]): number {
  const agents = ["pool", ...Object.entries(roles).flatMap(([name, { role }]) => (role === "agent" ? name : []))];
  const harmless = ["unmounted-disk", "drain", "hung-runtime", "filtered-port"];
  return steps.filter(
    ({ kind, parameters: { host = "agent", process = "supervisor" } }) =>
      !agents.includes(String(host)) && !harmless.includes(kind) && process === "supervisor",
  ).length;
}

async function rolesIn({ site, cloud }: Actors, { members, virtualIp }: Status): Promise<Context["roles"]> {
  const [writer = site.agent, neighbour = writer] = await nodesByWriters(site, cloud);
  const leader = members.find(({ role }) => role === "leader")?.name;
  return {
    leader: site.named(leader),
    follower: site.named(members.findLast(({ role }) => role === "follower")?.name ?? leader),
    holder: site.named(virtualIp?.holders[0] ?? leader),
    agent: site.agent,
    writer,
    neighbour,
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
