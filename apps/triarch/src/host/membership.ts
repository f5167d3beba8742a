// A server's membership in the store: it adds itself as a learner, promotes itself, and withdraws if the join fails.
import { connectEtcd, type EtcdClient } from "@triarch/etcd-grpc";
import { etcdTls } from "../data-dir/admin-access.ts";
import { CommandFailure, messageOf } from "../errors.ts";
import { HostRegistry } from "../join/host-registry.ts";
import { Unavailable } from "../join/join-client.ts";
import { Reservations } from "../join/reservations.ts";
import { MemberAccess } from "../members/access.ts";
import { setting, type Settings } from "../settings/settings.ts";
import { addressOf, hostPort, ownEndpoint, type ServerEndpoint } from "./host-spec.ts";
import type { Host } from "./host.ts";

export type Member = Awaited<ReturnType<EtcdClient["memberList"]>>["members"][number];

/** A learner this close to the leader catches up within a heartbeat or two. */
const promotionLagMax = 100;

/** Adds this server as a learner and stores its identity. It may be repeated. @throws Unavailable if a retry may succeed */
export async function addAsLearner(host: Host): Promise<void> {
  const own = ownEndpoint(host.spec);
  const { access, members, member, clusterId } = await ownMembership(host);
  // An unstarted learner at this URL comes from an attempt that was interrupted before it stored the id.
  const isResumable = member?.isLearner === true && member.name === "";
  if ((member !== undefined && !isResumable) || members.some(({ name }) => name === own.name)) {
    throw new CommandFailure(`${own.name} is still a member of the cluster`, {
      remedy: `run \`triarch member remove ${own.name}\` on another server first`,
    });
  }
  const id = member?.id ?? (await addMember(access, own.peerUrl));
  const others = members
    .filter((other) => other.id !== id)
    .map((other) => ({
      name: other.name || other.id.toString(16),
      id: other.id.toString(16),
      peerUrl: other.peerUrls[0] ?? "",
    }));
  const added = { name: own.name, id: id.toString(16), peerUrl: own.peerUrl, clientUrl: own.etcdUrl };
  await host.update({
    learner: true,
    store: { clusterToken: host.spec.clusterId, clusterId, members: [...others, added], joined: true },
  });
}

async function addMember(access: MemberAccess, peerUrl: string): Promise<bigint> {
  try {
    return (await access.ask((client) => client.memberAdd({ peerUrls: [peerUrl], isLearner: true }))).member?.id ?? 0n;
  } catch (error) {
    const down = (await access.view()).members.find(({ role }) => role === "unreachable");
    if (down !== undefined && messageOf(error).includes("unhealthy cluster")) {
      throw new CommandFailure(`a server cannot join while ${down.name} is down`, {
        remedy: `start it, or run \`triarch member remove ${down.name}\` on another server if it is gone for good`,
      });
    }
    throw new Unavailable(
      messageOf(error).includes("too many learner") ? "another server is joining" : messageOf(error),
    );
  }
}

/** @throws Unavailable while the learner is catching up */
export async function promoteSelf(host: Host): Promise<void> {
  const { access, member } = await ownMembership(host);
  if (member === undefined)
    throw new CommandFailure("this server was removed before it finished joining", { remedy: "run the command again" });
  if (member.isLearner) {
    const { lag = Infinity } =
      (await access.view().catch(unavailable)).members.find(({ id }) => id === member.id) ?? {};
    if (lag > promotionLagMax) {
      throw new Unavailable("this server has not caught up with the leader", {
        remedy: `check that the other servers reach ${member.peerUrls.join()}`,
      });
    }
    await access.ask((client) => client.memberPromote(member.id)).catch(unavailable);
  }
  await host.update({ learner: undefined, joining: undefined });
}

/** Removes this server if it is still a learner. @returns false if it votes, in which case its data must be kept */
export async function withdraw(host: Host): Promise<boolean> {
  const { access, member } = await ownMembership(host);
  if (member?.isLearner === false) return false;
  if (member !== undefined) await access.ask((client) => client.memberRemove(member.id));
  return true;
}

/** Removes a learner whose host began a join and never finished. Learners that were added by hand are kept. */
export async function removeAbandoned(host: Host, learner: Member): Promise<boolean> {
  const registry = HostRegistry.of(host.topology);
  const record = (await registry.list(addressOf(learner.peerUrls[0] ?? ""))).find(
    ({ joiningSinceMs }) => joiningSinceMs !== undefined,
  );
  if (record === undefined) return false;
  await atOwnMember(host, (client) => client.memberRemove(learner.id));
  await new Reservations(registry, Date.now).release(record);
  return true;
}

/** A linearizable read of the members through this server's own member. */
export async function listMembers(host: Host): Promise<readonly Member[]> {
  return (await atOwnMember(host, (client) => client.memberList())).members;
}

/** The endpoints of the voting members, by name. */
export function endpointsOf(members: readonly Member[], settings: Settings): readonly ServerEndpoint[] {
  return members
    .filter(({ name, isLearner, clientUrls }) => name !== "" && !isLearner && clientUrls.length > 0)
    .map(({ name, peerUrls: [peerUrl = ""], clientUrls: [etcdUrl = ""] }) => {
      return { name, apiUrl: `https://${hostPort(addressOf(peerUrl), setting(settings, "port"))}`, etcdUrl, peerUrl };
    })
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

async function atOwnMember<T>(host: Host, call: (client: EtcdClient) => Promise<T>): Promise<T> {
  const client = connectEtcd({ url: ownEndpoint(host.spec).etcdUrl, tls: await etcdTls(host.paths), timeoutMs: 2_000 });
  return call(client).finally(() => client.close());
}

/** This server's entry in the member list, as the other servers report it. */
async function ownMembership({ spec, paths }: Host) {
  const own = ownEndpoint(spec);
  const urls = spec.servers.map(({ etcdUrl }) => etcdUrl).filter((url) => url !== own.etcdUrl);
  const access = new MemberAccess(urls, await etcdTls(paths));
  const { header, members } = await access.ask((client) => client.memberList(), 5_000).catch(unavailable);
  const member = members.find(({ peerUrls }) => peerUrls.includes(own.peerUrl));
  return { access, members, member, clusterId: (header?.clusterId ?? 0n).toString(16) };
}

function unavailable(error: unknown): never {
  throw new Unavailable(messageOf(error), {
    cause: error,
    remedy: "check that a majority of the servers runs and that their etcd ports are open",
  });
}
