// What a deployment tool keeps in the shop's namespace: load balancers, and an object that it applies on the server side.
// Whichever restore brings them back, the addresses stay and the next apply works as if nothing had happened.
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
import { shopPath } from "./shop.ts";

/** No machine has one of these, and nothing connects to them. */
export const loadBalancerPool = "198.51.100.10-198.51.100.19";
/** They are created in this order, which is not the order of their names, and so get the pool's first addresses. */
const addresses = { web: "198.51.100.10", admin: "198.51.100.11" };
const servicesPath = `${shopPath}/services`;
const patienceSeconds = 60;

/** It may be repeated. @throws Error until each load balancer has an address */
export async function deployStorefront(site: Site): Promise<void> {
  for (const name of Object.keys(addresses)) {
    await site.server.ensure(servicesPath, {
      metadata: { name },
      spec: { type: "LoadBalancer", ports: [{ port: 443 }] },
    });
    await addressOf(site, name);
  }
}

export async function checkStorefront(site: Site): Promise<void> {
  for (const [name, expected] of Object.entries(addresses)) {
    const address = await site.time.within(patienceSeconds, "no dead end", () => addressOf(site, name));
    demand(address === expected, "writes", `the load balancer ${name} has moved from ${expected} to ${address}`);
  }
  // Each release changes one field, adds one and drops that of the previous release.
  const release = site.newName("release-");
  const data = { release, [release]: "" };
  const settings = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "settings" }, data };
  const applied = await site.time.within(patienceSeconds, "no dead end", () =>
    site.server.api<{ data: object }>("APPLY", `${shopPath}/configmaps/settings?fieldManager=deployer`, settings),
  );
  const left = Object.keys(applied.data).filter((key) => !(key in data));
  demand(left.length === 0, "writes", `an apply no longer removes ${left.join(", ")}`);
}

async function addressOf({ server }: Site, name: string): Promise<string> {
  type Service = { status?: { loadBalancer?: { ingress?: { ip?: string }[] } } };
  const address = (await server.api<Service>("GET", `${servicesPath}/${name}`)).status?.loadBalancer?.ingress?.[0]?.ip;
  expect(address !== undefined, `the load balancer ${name} has no address`);
  return address;
}
