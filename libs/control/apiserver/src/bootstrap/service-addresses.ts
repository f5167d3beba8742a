// Older Kubernetes versions record Service addresses in a bitmap. After a restore from such a cluster the IPAddress
// objects are missing, and an address could be allocated twice.
import { isReadable, StorageError } from "@triarch/api-storage";
import { listAt, objectAt, textAt, timeText, type JsonObject } from "@triarch/apimachinery";
import type { Registry } from "../registry/registry.ts";
import { resourceOf } from "./bootstrap.ts";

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
    await Promise.all(missing.splice(0, concurrentWritesMax).map((object) => record(registry, object)));
  }
}

/** Bypasses admission, as the allocator does: a restored webhook may be unreachable. */
async function record(
  { platform, store }: Registry,
  { metadata, spec }: Record<"metadata" | "spec", JsonObject>,
): Promise<void> {
  const object = {
    metadata: { ...metadata, uid: platform.random.uuid(), creationTimestamp: timeText(platform.clock.nowMs()) },
    spec,
  };
  try {
    await store.create(
      resourceOf(group, "v1", "ipaddresses"),
      { namespace: "", name: textAt(metadata, "name") },
      object,
    );
  } catch (error) {
    if (!(error instanceof StorageError) || error.failure.code !== "alreadyExists") throw error;
  }
}
