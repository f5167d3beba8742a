// What deletes a writer's pod without knowing whether its node can stop it.
import { exemptAll, patienceSeconds } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { queueNamespace } from "../workload/queue.ts";
import type { Pod } from "../workload/volume-writers.ts";
import { ownerPaths, writersNamespace } from "../workload/writer-objects.ts";
import { command, nodeRoles } from "./step-kind.ts";

export const nodeCommands = {
  /** `kubectl drain --force` of the writers and the queue, and later `kubectl uncordon`. */
  drain: command({
    choices: { host: nodeRoles, seconds: [15, 45] },
    uses: ["objects"],
    weight: 2,
    async run({ host, seconds }, { site, cloud, roles }) {
      using _drained = roles[host].exempt("drained");
      const node = cloud.nodeNameOf(roles[host]);
      await cordon(site, node, true);
      await evictPods(site, node);
      await site.time.sleep(seconds);
      await cordon(site, node, false);
    },
  }),

  /** `kubectl rollout restart` */
  rollout: command({
    choices: {},
    uses: ["objects"],
    async run(_parameters, { site, cloud }) {
      using _rolledOut = exemptAll(cloud.nodes, "rolled-out");
      const template = { metadata: { annotations: { restart: site.newName("restart") } } };
      for (const [name, { owner, access }] of site.writers) {
        // As in Kubernetes, a rolling update would wait for ever for a claim that allows one pod.
        const canRoll = owner === "rolling" && access !== "ReadWriteOncePod";
        if (owner === "statefulset" || owner === "recreate" || canRoll)
          await send(site, "PATCH", `${ownerPaths[owner]}/${name}`, { spec: { template } });
      }
    },
  }),
};

export function cordon(site: Site, node: string, unschedulable: boolean): Promise<void> {
  return send(site, "PATCH", `/api/v1/nodes/${node}`, { spec: { unschedulable } });
}

/** Those of the writers and the queue. @returns a function that throws while the node has one */
export async function evictPods(site: Site, node: string): Promise<() => Promise<void>> {
  const list = async (): Promise<readonly Pod["metadata"][]> => {
    const { items } = await site.server.api<{ items: Pod[] }>(
      "GET",
      `/api/v1/pods?fieldSelector=spec.nodeName=${node}`,
    );
    const all = items.map(({ metadata }) => metadata);
    return all.filter(({ namespace }) => namespace === writersNamespace || namespace === queueNamespace);
  };
  for (const { name, namespace } of await site.time.until(patienceSeconds, list)) {
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace } };
    await send(site, "POST", `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction);
  }
  return async () => {
    const left = await list();
    expect(left.length === 0, `${node} still has ${left.map(({ name }) => name).join(", ")}`);
  };
}

/** Repeats the request until it succeeds or the object is gone. */
function send(site: Site, method: "PATCH" | "POST", path: string, body: object): Promise<void> {
  return site.time.until(patienceSeconds, async () => {
    const { statusCode, text } = await site.server.request(method, path, body);
    expect([200, 201, 404].includes(statusCode), `${method} ${path}: ${statusCode} ${text}`);
  });
}
