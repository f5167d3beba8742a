// A host is its credential: neither a restore nor another address changes whether it is a member.
import { checkWrites } from "../checks/cluster.ts";
import { awaitClaim } from "../site/backups.ts";
import type { Host } from "../site/host.ts";
import { converge } from "../site/operator.ts";
import type { Model } from "../site/site.ts";
import { removeAgent, removeServer, serversMax } from "./membership.ts";
import { lagSecondsMax, restoreInPlace } from "./restores.ts";
import { accident, command, serverRoles, type Context } from "./step-kind.ts";

const offSeconds = 5;

export const identity = {
  /** After the point that is then restored, a host joins, or leaves, or does both. */
  "restore-around-host": command({
    choices: { host: serverRoles, role: ["agent", "server"], change: ["joins", "leaves", "passes"] },
    uses: ["everything"],
    weight: 3,
    async run({ host, role, change }, context) {
      const { site, roles } = context;
      if (role === "server" && site.servers.length + site.removed.size > serversMax)
        return site.say("skipped: there are enough servers");
      const earlier = change === "leaves" ? await site.join(role) : undefined;
      const checkpoint = await takeCheckpoint(context);
      const target = earlier ?? (await site.join(role));
      await converge(site);
      if (change !== "joins")
        await (role === "agent"
          ? removeAgent(context, target)
          : removeServer(context, { target, server: roles[host] }));
      await site.time.sleep(lagSecondsMax);
      await restoreInPlace(context, roles[host], await awaitClaim(site), checkpoint);
      if (role === "agent" && change === "joins") await dismiss(context, target);
    },
  }),

  /** After a power cut, DHCP gives each of two machines the other's address. */
  "swap-addresses": accident({
    choices: { between: ["agents", "servers", "server-and-agent"] },
    uses: ["everything"],
    weight: 3,
    async run({ between }, context) {
      const { site, roles, allowOutage } = context;
      if (site.topology.network !== "subnet") return site.say("skipped: the machines share no subnet");
      if (roles.leader === roles.follower) return site.say("skipped: there is one voter");
      const first = between === "agents" ? await site.join("agent") : roles.leader;
      const second = between === "servers" ? roles.follower : site.agent;
      const serversOff = [first, second].filter(({ role }) => role === "server").length;
      if (serversOff > (context.before.failuresTolerated ?? 0)) allowOutage();
      await swap(context, first, second);
      if (between === "agents") await dismiss(context, first);
    },
  }),
};

/** No write is in flight at its time, so the model knows the state exactly. */
export async function takeCheckpoint({ site, writer }: Context): Promise<Model["checkpoints"][number]> {
  await awaitClaim(site);
  await writer.stop();
  const names = await checkWrites(site);
  await site.time.sleep(lagSecondsMax);
  const atMs = site.world.clock.nowMs();
  await site.time.sleep(lagSecondsMax);
  writer.start();
  return { names, atMs, poolSize: site.model.poolSize };
}

async function swap({ site }: Context, first: Host, second: Host): Promise<void> {
  const moves = [
    { host: first, address: second.machine.address },
    { host: second, address: first.machine.address },
  ];
  const undos = await Promise.all(moves.map(({ host }) => host.inject({ kind: "power-cut" })));
  for (const { host, address } of moves) await host.machine.setAddress(address);
  await site.time.sleep(offSeconds);
  await Promise.all(undos.map((undo) => undo()));
  for (const { host, address } of moves)
    host.launch(...((await hasNamedAddress(host)) ? [`--advertise-address=${address}`] : []));
}

/** A rebuilt server has one, and moves only when it is told to. */
async function hasNamedAddress({ machine }: Host): Promise<boolean> {
  const { settings } = JSON.parse(await machine.read("data/host.json")) as { readonly settings: object };
  return "advertise-address" in settings;
}

/** The other steps expect one agent, so a second one leaves once it has proved to be a healthy member. */
async function dismiss(context: Context, agent: Host): Promise<void> {
  await converge(context.site);
  await removeAgent(context, agent);
}
