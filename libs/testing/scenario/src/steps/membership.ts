import { messageOf } from "@triarch/base";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { command, serverRoles, type Context } from "./step-kind.ts";

export const serversMax = 4;
const serversMin = 2;
const secretOf = ({ name }: Host): string => `the host secret of ${name}`;

export const membership = {
  join: command({
    choices: { as: ["voter", "standby"] },
    uses: ["members"],
    weight: 2,
    async run({ as }, { site, isRepeated }) {
      if (site.removed.size > 0) return bringBack(site);
      // The operator has finished the first attempt's join.
      if (isRepeated || site.servers.length >= serversMax) return site.say("skipped: there are enough servers");
      await site.join("server", ...(as === "standby" ? ["--standby"] : []));
    },
  }),

  /** An agent joins, and leaves as the install guide says. */
  "passing-agent": command({
    choices: { seconds: [5, 15] },
    uses: ["members", "objects"],
    async run({ seconds }, { site, operate, isRepeated }) {
      if (!isRepeated) await site.join("agent");
      await site.time.sleep(seconds);
      const agent = [...site.hosts].find((host) => host.role === "agent" && host !== site.agent);
      if (agent === undefined) return site.say("skipped: it has not joined");
      await removeAgent({ site, operate }, agent);
    },
  }),

  rejoin: command({
    choices: { host: serverRoles },
    uses: ["machines", "members"],
    async run({ host }, { site, roles }) {
      const { failuresTolerated } = await site.server.status();
      if ((failuresTolerated ?? 0) < 1) return site.say("skipped: no failure is tolerated");
      const server = roles[host];
      // Both are allowed: a configuration file may still name a token.
      const target = site.hasVirtualIp ? site.world.virtualIp : roles.leader.machine.address;
      const flags = host === "follower" ? ["--join", target, "--token-file=token"] : [];
      if (flags.length > 0) await server.machine.write("token", await server.query("token", "create", "--role=server"));
      await server.stop();
      await server.start("--rejoin", ...flags);
    },
  }),

  "move-leader": command({
    choices: {},
    async run(_parameters, { site, operate }) {
      const { members } = await site.server.status();
      if (members.filter(({ role }) => role !== "learner").length < 2) return site.say("skipped: there is one voter");
      await operate(site.server, "move-leader");
    },
  }),

  remove: command({
    choices: { host: serverRoles, through: ["supervisor", "etcd"] },
    uses: ["members"],
    weight: 3,
    async run({ host, through }, { site, roles, operate }) {
      const target = roles[host];
      const { name } = target;
      const others = site.servers.filter((server) => server !== target);
      const server = others.find(({ isReady }) => isReady);
      if (server === undefined || others.length < serversMin) return site.say("skipped: too few servers");
      const { members } = await server.status();
      if (members.every((member) => member.name === name || member.role === "learner"))
        return site.say("skipped: it is the only voter");
      await removeServer({ site, operate }, { target, server }, through === "etcd" ? etcdFlags(server) : []);
    },
  }),
};

type Operator = Pick<Context, "site" | "operate">;

export async function removeAgent({ site, operate }: Operator, agent: Host): Promise<void> {
  using _drained = agent.exempt("drained");
  await operate(site.server, "host", "maintenance", agent.name, "on", "--timeout=2m");
  const certificates = [await agent.certificate(`${agent.name}-kubelet`)];
  await site.server.api("DELETE", `/api/v1/nodes/${agent.name}`);
  site.hosts.delete(agent);
  site.model.revoked.set(`the certificate of ${agent.name}`, { certificates });
  await agent.stop();
  const down = ["down", "--data-dir=data", "--delete-data"];
  await agent.triarch(...down).catch((error: unknown) => {
    if (!messageOf(error).includes("--delete-volumes")) throw error;
    return agent.triarch(...down, "--delete-volumes");
  });
}

/** Runs the command on `server`. */
export async function removeServer(
  { site, operate }: Operator,
  { target, server }: Readonly<Record<"target" | "server", Host>>,
  flags: readonly string[] = [],
): Promise<void> {
  const { name } = target;
  const certificates = await Promise.all(
    ["admin", "etcd-client", `${name}-peer`].map((file) => target.certificate(file)),
  );
  const secret = await target.machine.read("data/pki/host.secret").catch(() => undefined);
  using _removal = target.exempt("removed");
  await operate(server, "member", "remove", name, ...flags);
  site.hosts.delete(target);
  site.removed.add(target);
  target.noteRemoval();
  site.model.revoked.set(`the certificates of ${name} in ${site.newName("removal ")}`, { certificates });
  if (secret !== undefined) site.model.revoked.set(secretOf(target), { host: { name, secret } });
  await target.stop();
}

/** Starts the removed servers. The operator then does what they print. */
export function bringBack(site: Site): void {
  for (const host of site.removed) {
    site.model.revoked.delete(secretOf(host));
    site.hosts.add(host);
    host.launch();
  }
  site.removed.clear();
}

function etcdFlags({ machine }: Host): string[] {
  return [
    `--endpoints=https://${machine.address}:2379`,
    "--cacert=data/pki/etcd-ca.crt",
    "--cert=data/pki/etcd-client.crt",
    "--key=data/pki/etcd-client.key",
  ];
}
