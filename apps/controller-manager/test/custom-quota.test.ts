// Quotas on custom resources: usage is counted without an informer, and released on deletion.
import t from "tap";
import type { ResourceQuota } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const carts = "/apis/shop.example.com/v1/namespaces/default/carts";
const name = "count/carts.shop.example.com";
/** Well below the period in which every quota is counted again. */
const waitMs = 30_000;

t.setTimeout(110_000);
t.test("custom resources are charged to a quota and released", (t) =>
  withVirtualCluster({}, async ({ client, time, until }) => {
    const uses = async (count: string): Promise<void> => {
      const startMs = time.monotonicMs();
      await until(async () => {
        const quota = await client.get<ResourceQuota>(resourceRefs.resourceQuotas, { namespace: "default", name: "q" });
        return quota.status?.used?.[name] === count;
      });
      t.ok(time.monotonicMs() - startMs < waitMs, `${count} in use`);
    };
    const make = async (cart: string): Promise<number> => {
      const body = { apiVersion: "shop.example.com/v1", kind: "Cart", metadata: { name: cart } };
      return (await client.raw({ method: "POST", path: carts, body })).statusCode;
    };

    await client.create(resourceRefs.resourceQuotas, {
      metadata: { namespace: "default", name: "q" },
      spec: { hard: { [name]: "2" } },
    });
    const schema = { openAPIV3Schema: { type: "object" } };
    const spec = {
      group: "shop.example.com",
      scope: "Namespaced",
      names: { plural: "carts", kind: "Cart" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    };
    const metadata = { name: "carts.shop.example.com" };
    const definition = { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata, spec };
    t.equal((await client.raw({ method: "POST", path: definitions, body: definition })).statusCode, 201);
    await uses("0");
    t.same([await make("a"), await make("b"), await make("c")], [201, 201, 403]);
    await client.raw({ method: "DELETE", path: `${carts}/a` });
    await uses("1");
    t.equal(await make("c"), 201);
  }),
);
