// Older Kubernetes versions record Service addresses in a bitmap. After a restore from such a cluster the IPAddress
// objects are missing, and an address could be allocated twice.
import { isReadable } from "@triarch/api-storage";
import { listAt, objectAt, textAt } from "@triarch/apimachinery";
import type { Registry } from "../registry/registry.ts";
import { resourceOf, tryEnsure } from "./bootstrap.ts";

const group = "networking.k8s.io";
const concurrentWritesMax = 64;

/** Creates the IPAddress of every cluster IP that lacks one. */
export async function recordServiceAddresses(registry: Registry): Promise<void> {
  const services = await registry.store.list(resourceOf("", "v1", "services"));
  const recorded = new Set(
    (await registry.store.list(resourceOf(group, "v1", "ipaddresses"))).items.map(({ name }) => name),
  );
  const missing = services.items.filter(isReadable).flatMap((service) => {
    const spec = objectAt(service.object(), "spec") ?? {};
    const addresses = new Set([
      textAt(spec, "clusterIP"),
      ...listAt(spec, "clusterIPs").filter((ip) => typeof ip === "string"),
    ]);
    return [...addresses]
      .filter((address) => address !== "" && address !== "None" && !recorded.has(address))
      .map((address) => ({
        metadata: {
          name: address,
          labels: {
            "ipaddress.kubernetes.io/ip-family": address.includes(":") ? "IPv6" : "IPv4",
            "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io",
          },
        },
        spec: { parentRef: { resource: "services", namespace: service.namespace, name: service.name } },
      }));
  });
  while (missing.length > 0) {
    await Promise.all(
      missing
        .splice(0, concurrentWritesMax)
        .map((object) => tryEnsure(registry, group, "v1", "ipaddresses", "", object)),
    );
  }
}
