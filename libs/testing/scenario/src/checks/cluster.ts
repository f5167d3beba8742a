// What the healthy cluster is compared with: the writes, members, settings and machines of the model.
import { poolPath, type Cloud } from "../site/cloud.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { together } from "../together.ts";
import { demand, expect } from "../violation.ts";
import { readWrites } from "../workload/writer.ts";

const settleSeconds = 30;
/** A silent node is noticed, replaced, and perhaps abandoned once. */
const poolSeconds = 300;

interface Pool {
  readonly status?: { readonly state: string; readonly machines: readonly { readonly name: string }[] };
}

/** The first server decides the writes whose outcome was unknown. @returns all that exist */
export async function checkWrites({ servers, time, model }: Site): Promise<ReadonlySet<string>> {
  let names = new Set<string>();
  for (const server of servers) {
    names = await time.within(settleSeconds, "status is true", () => readWrites(server));
    const difference = model.writes.differenceFrom(names);
    demand(difference === undefined, "writes", `${server.name} ${difference}`);
    model.writes.resetTo({ names });
  }
  return names;
}

export async function checkServers({ servers, time, model }: Site): Promise<void> {
  const namesOf = (hosts: readonly { readonly name: string }[]): string =>
    [...new Set(hosts.map(({ name }) => name))].sort().join(", ");
  const check = (server: Host): Promise<void> =>
    time.within(settleSeconds, "one cluster", async () => {
      const { clusterId, members: voters, hosts } = await server.status();
      const members = [...voters, ...hosts.filter(({ standby }) => standby === true)];
      demand(clusterId === model.clusterId, "one cluster", `${server.name} is in cluster ${clusterId}`);
      expect(
        namesOf(members) === namesOf(servers),
        `${server.name} has the members ${namesOf(members)}, not ${namesOf(servers)}`,
      );
    });
  await together(servers.map(check));
}

export function checkAddresses({ servers, time, world, hasVirtualIp }: Site): Promise<void> {
  return time.within(settleSeconds, "status is true", async () => {
    const holders: string[] = [];
    for (const { name, machine, output } of servers) {
      if ((await machine.addresses()).includes(world.virtualIp)) holders.push(name);
      const [, url] = /is ready at (https:\S+\d)/.exec(output) ?? [];
      const { statusCode } = await world.request({
        method: "GET",
        url: `${url}/readyz`,
        credentials: {},
        timeoutMs: 5_000,
      });
      expect(statusCode === 200, `${name} is "ready at ${url}", which responds with ${statusCode}`);
    }
    expect(
      holders.length === (hasVirtualIp ? 1 : 0),
      `the virtual IP is held by ${holders.join(" and ") || "no server"}`,
    );
  });
}

/** No host has taken another of its machine's addresses, such as the public one. */
export async function checkOwnAddresses({ hosts }: Site): Promise<void> {
  for (const { name, machine } of hosts) {
    const { address } = JSON.parse(await machine.read("data/host.json")) as { readonly address: string };
    demand(address === machine.address, "no silent substitute", `${name} has moved to ${address}`);
  }
}

export async function checkSettings(site: Site): Promise<void> {
  for (const [name, value] of site.model.settings) {
    await site.time.within(settleSeconds, "status is true", async () => {
      const found = await site.server.query("config", "get", name);
      demand(found === value, "status is true", `${name} was set to ${value}, and is ${found}`);
    });
  }
}

export function checkPool(site: Site, cloud: Cloud): Promise<void> {
  return site.time.within(poolSeconds, "no dead end", async () => {
    const { status } = await site.server.api<Pool>("GET", poolPath);
    const { poolSize } = site.model;
    const isSettled =
      status?.state === "Ready" &&
      status.machines.length === poolSize &&
      cloud.machines.size === poolSize &&
      status.machines.every(({ name }) => cloud.machines.has(name));
    expect(
      isSettled,
      `a pool of ${poolSize} has the machines [${[...cloud.machines.keys()].join(", ")}] and ${JSON.stringify(status)}`,
    );
  });
}
