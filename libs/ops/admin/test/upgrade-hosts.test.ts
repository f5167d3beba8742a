import t from "tap";
import { encodeHostRecord, hostRecordName } from "@triarch/auth";
import type { KubeClient, ResourceRef } from "@triarch/client";
import { reviewUpgrade } from "@triarch/plans";
import type { LifecycleState } from "../src/lifecycle/lifecycle-object.ts";
import { readUpgradeHosts } from "../src/lifecycle/upgrade-hosts.ts";

t.test("an upgrade names the agents that have no Host object", async (t) => {
  const status = { role: "server", state: "Ready", version: "0.3.0", installedVersion: "0.3.0" };
  const nodes = ["s1", "silent", "off", "foreign"].map((name) => ({
    metadata: { name },
    status: { conditions: [{ type: "Ready", status: name === "off" ? "Unknown" : "True" }] },
  }));
  const client = {
    list: async ({ kind }: ResourceRef) => ({
      items: kind === "Node" ? nodes : [{ metadata: { name: "s1" }, status }],
    }),
    get: async (_: ResourceRef, { name }: { name: string }) =>
      name === hostRecordName("foreign")
        ? undefined
        : { data: encodeHostRecord({ name, role: "agent", address: "", secretHash: "" }) },
  } as unknown as KubeClient;
  const hosts = await readUpgradeHosts(client, {} as LifecycleState);
  const { skipped } = reviewUpgrade({ hosts, leader: "s1", inMaintenance: [] });
  t.same(
    skipped.map(({ host, code }) => `${host} ${code}`),
    ["silent notReady", "off notReady"],
  );
});
