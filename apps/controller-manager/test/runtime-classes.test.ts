// The handlers that nodes report get RuntimeClasses.
import t from "tap";
import type { Node, RuntimeClass } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

t.setTimeout(60_000);

t.test("a node adds classes, within a bound, and changes none", (t) =>
  withVirtualCluster({}, async ({ client, time, until }) => {
    const ref = resourceRefs.runtimeClasses;
    const classes = async (): Promise<Record<string, string>> => {
      const { items } = await client.list<RuntimeClass>(ref);
      return Object.fromEntries(items.map(({ metadata, handler }) => [metadata?.name ?? "", handler]));
    };
    const report = (names: readonly string[]) => {
      const status = { runtimeHandlers: names.map((name) => ({ name })) };
      return client.patch(resourceRefs.nodes, { name: "gpu" }, { status }, { type: "merge", subresource: "status" });
    };
    await client.create<Node>(resourceRefs.nodes, { metadata: { name: "gpu" } });
    await client.create<RuntimeClass>(ref, { metadata: { name: "sandboxed" }, handler: "runsc" });
    await report(["", "runc", "io.containerd.runc.v2", "sandboxed", "nvidia"]);
    await until(async () => "nvidia" in (await classes()));
    t.same(await classes(), { nvidia: "nvidia", sandboxed: "runsc" });

    await client.delete(ref, { name: "nvidia" });
    await time.sleep(290_000);
    t.same(await classes(), { sandboxed: "runsc" }, "an administrator has time to replace it");
    await until(async () => "nvidia" in (await classes()));

    for (const [round, count] of [18, 34, 50, 65, 65].entries()) {
      await report(Array.from({ length: 20 }, (_, i) => `h${round}-${i}`));
      await time.sleep(1_000);
      t.equal(Object.keys(await classes()).length, count);
    }
    t.has(await classes(), { nvidia: "nvidia" }, "a class outlasts its handler");
  }),
);
