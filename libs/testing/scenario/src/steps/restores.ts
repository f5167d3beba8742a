// The procedures of the recovery runbook.
import { latestOf, withCopy } from "../checks/copy.ts";
import { awaitClaim, fetchBackups } from "../site/backups.ts";
import { exemptAll, patienceSeconds, type Host } from "../site/host.ts";
import type { Model, Site } from "../site/site.ts";
import type { Claim } from "../site/status.ts";
import { expect } from "../violation.ts";
import { shopPath } from "../workload/shop.ts";
import { command, serverRoles, type Context } from "./step-kind.ts";

/** The manual's 2 s, with a margin for a busy machine. */
export const lagSecondsMax = 5;
/** By then the rebuilt cluster has written backups of its own. */
const lateSeconds = 40;
const wholeCluster = ["machines", "members", "backups", "objects"] as const;

export const restores = {
  restore: command({
    choices: { host: serverRoles, to: ["latest", "last-round", "oldest"] },
    uses: wholeCluster,
    weight: 3,
    async run({ host, to }, context) {
      const { site, roles } = context;
      const claim = await awaitClaim(site);
      const checkpoint = to === "latest" ? undefined : checkpointsIn(site, claim).at(to === "oldest" ? 0 : -1);
      await restoreInPlace(context, roles[host], claim, checkpoint);
    },
  }),

  recover: command({
    choices: { host: ["leader", "follower"], others: ["power-cut", "partition"] },
    uses: wholeCluster,
    weight: 2,
    async run({ host, others }, context) {
      const { site, roles, operate } = context;
      const survivor = roles[host];
      const { members } = await survivor.status();
      if (members.filter(({ role }) => role !== "learner").length < 2) return site.say("skipped: there is one voter");
      const lost = site.servers.filter((server) => server !== survivor);
      const faults = Promise.all(lost.map((server) => server.inject({ kind: others })));
      await duringOutage(
        context,
        () => faults,
        async () => {
          await survivor.stop();
          await operate(survivor, "recover", "--yes");
          await survivor.start();
        },
      );
      // Until they learn of the recovery, the others may acknowledge writes that are lost. The runbook says so.
      if (others === "partition") await context.writer.stop();
      for (const undo of await faults) await undo();
      for (const server of lost) server.launch();
    },
  }),

  rebuild: command({
    choices: {},
    uses: [...wholeCluster, "revocations"],
    async run(_parameters, context) {
      const { site, operate } = context;
      const claim = await awaitClaim(site);
      const lost = [...site.servers, ...site.removed];
      await duringOutage(
        context,
        () => Promise.all(lost.map((server) => server.inject({ kind: "power-cut" }))),
        async () => {
          const first = await site.newHost("s", "server");
          const source = await fetchBackups(site, first, claim);
          await replaceServers(site, lost, [first]);
          await operate(first, "snapshot", "restore", ...source, "--latest", ...identityFlags(first));
          await first.start(...site.serverFlags);
          await site.agent.stop();
          site.agent.launch("--join", first.url);
          await Promise.all([site.join("server"), site.join("server")]);
        },
      );
    },
  }),

  "rebuild-at-once": command({
    choices: { late: ["none", "first", "last"] },
    uses: [...wholeCluster, "revocations"],
    async run({ late }, context) {
      const { site, operate } = context;
      const claim = await awaitClaim(site);
      const lost = [...site.servers, ...site.removed];
      await duringOutage(
        context,
        () => Promise.all(lost.map((server) => server.inject({ kind: "power-cut" }))),
        async () => {
          const newServer = () => site.newHost("s", "server");
          const hosts = [await newServer(), await newServer(), await newServer()] as const;
          const [first, , last] = hosts;
          const sources = await Promise.all(hosts.map((host) => fetchBackups(site, host, claim)));
          await replaceServers(site, lost, hosts);
          const restore = async (host: Host, i: number): Promise<void> => {
            if (host === { first, last, none: undefined }[late]) await site.time.sleep(lateSeconds);
            const flags = [...identityFlags(host), `--first-server=${first.machine.address}`];
            await operate(host, "snapshot", "restore", ...(sources[i] ?? []), "--latest", ...flags);
            await host.start(...site.serverFlags);
          };
          await Promise.all(hosts.map(restore));
          await site.agent.stop();
          site.agent.launch("--join", first.url);
        },
      );
    },
  }),

  "restore-namespace": command({
    choices: {},
    uses: ["backups", "objects"],
    weight: 2,
    async run(_parameters, { site, operate, isRepeated }) {
      const claim = await awaitClaim(site);
      const checkpoint = (isRepeated ? site.model.checkpoints : checkpointsIn(site, claim)).at(-1);
      if (checkpoint === undefined) return site.say("skipped: the backups begin after the last round");
      const { server } = site;
      if (!isRepeated) await server.api("DELETE", shopPath);
      await site.time.until(patienceSeconds, async () => {
        const { statusCode, text } = await server.request("GET", shopPath);
        expect(
          statusCode === 404 || (statusCode === 200 && !text.includes("Terminating")),
          "the namespace is not gone",
        );
      });
      const source = await fetchBackups(site, server, claim);
      await operate(server, "snapshot", "restore", ...source, timeFlag(checkpoint), "--namespace=shop");
    },
  }),

  copy: command({
    choices: { seconds: [5, 45] },
    uses: ["backups"],
    run: async ({ seconds }, { site }) =>
      withCopy(site, latestOf(site, await awaitClaim(site)), () => site.time.sleep(seconds)),
  }),
};

/** @param checkpoint undefined for the latest state */
export async function restoreInPlace(
  context: Context,
  host: Host,
  claim: Claim,
  checkpoint: Model["checkpoints"][number] | undefined,
): Promise<void> {
  const { site, operate } = context;
  await duringOutage(
    context,
    () => Promise.all(site.servers.map((server) => server.stop())),
    async () => {
      const source = await fetchBackups(site, host, claim);
      await operate(host, "snapshot", "restore", ...source, checkpoint ? timeFlag(checkpoint) : "--latest");
      if (checkpoint !== undefined) {
        site.model.writes.resetTo(checkpoint);
        site.model.poolSize = checkpoint.poolSize;
      }
      await host.start();
    },
    checkpoint && (site.world.clock.nowMs() - checkpoint.atMs) / 1000,
  );
  for (const server of site.servers) server.launch();
}

/** The disaster meets writes in flight. There is no healthy cluster on which to repeat a procedure that fails. */
async function duringOutage(
  { site, cloud, writer, allowOutage }: Context,
  disaster: () => Promise<unknown>,
  procedure: () => Promise<void>,
  lostSeconds = lagSecondsMax,
): Promise<void> {
  allowOutage();
  const safeUntil = site.time.seconds - lagSecondsMax;
  using _restored = exemptAll(cloud.nodes, "restored", site.world.clock.monotonicMs() - 1000 * lostSeconds);
  await disaster();
  await writer.stop();
  site.model.writes.doubtAfter(safeUntil);
  await site.time.within(0, "no dead end", procedure);
  writer.start();
}

async function replaceServers(site: Site, lost: readonly Host[], successors: readonly Host[]): Promise<void> {
  for (const host of successors) site.hosts.add(host);
  site.removed.clear();
  for (const host of lost) site.hosts.delete(host);
  for (const host of lost) await host.machine.destroy();
  for (const { name } of lost) site.destroyed.add(name);
}

function identityFlags({ name, machine }: Host): readonly string[] {
  return [`--name=${name}`, `--advertise-address=${machine.address}`];
}

function checkpointsIn({ model }: Site, { sinceMs }: Claim): Model["checkpoints"] {
  return model.checkpoints.filter(({ atMs }) => atMs >= sinceMs);
}

function timeFlag({ atMs }: { readonly atMs: number }): string {
  return `--to-time=${new Date(atMs).toISOString()}`;
}
