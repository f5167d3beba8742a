import { formatIp, parseIpRange, type IpRange, type Node, type Pod } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { freeSubnet, podRangesOf, strandedAddresses } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { podRanges } from "../network-flags.ts";

const strandedRetryMs = 5_000;

/** Assigns each node a pod range per IP family. */
export function nodeIpamController(context: ControllerContext): Controller {
  const { client, informers, options } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const recorder = context.recorder("cidrAllocator");
  const ranges = podRanges(options.clusterCidr, options.network);
  /** By node name. A range is reserved before it is written, so a write with an unknown outcome cannot cause a duplicate. */
  const allocated = new Map<string, readonly IpRange[]>();
  const waiting = new Set<string>();

  function allocate(avoided: readonly IpRange[]): IpRange[] {
    const taken = [...allocated.values(), avoided].flat();
    return ranges.flatMap(({ range, maskSize }) => parseIpRange(freeSubnet(range, maskSize, taken) ?? "") ?? []);
  }

  async function reconcile(name: string): Promise<number | void> {
    waiting.delete(name);
    const node = nodes.lister.get(name);
    if (node === undefined || node.spec?.podCIDR !== undefined) return;
    const chosen = allocated.get(name) ?? allocate(strandedAddresses(pods.lister.list(), nodes.lister, name));
    if (chosen.length < ranges.length && allocate([]).length === ranges.length) {
      const message =
        "pods of a deleted node still have addresses in every free pod range; waiting until they are deleted";
      recorder.event(referenceTo(node, "v1", "Node"), "Warning", "CIDRNotAvailable", message);
      return strandedRetryMs;
    }
    if (chosen.length < ranges.length) {
      waiting.add(name);
      const message = `no pod range is left in ${options.clusterCidr}: delete a node or extend --cluster-cidr`;
      return recorder.event(referenceTo(node, "v1", "Node"), "Warning", "CIDRNotAvailable", message);
    }
    allocated.set(name, chosen);
    const podCIDRs = chosen.map(({ family, first, prefixLength }) => `${formatIp(family, first)}/${prefixLength}`);
    const patch = { metadata: { uid: node.metadata?.uid ?? "" }, spec: { podCIDR: podCIDRs[0] ?? "", podCIDRs } };
    await client.patch(resourceRefs.nodes, { name }, patch, { type: "merge" });
    context.logger.info({ node: name, podCIDRs }, "assigned pod ranges");
  }

  const controller = queueController(context, "node-ipam", { concurrency: 5, reconcile });
  nodes.onChange((event) => {
    const name = objectKey(event.object);
    if (event.type === "deleted") {
      allocated.delete(name);
      for (const other of waiting) controller.queue.add(other);
    } else if (event.object.spec?.podCIDR === undefined) controller.queue.add(name);
    else if (event.type === "added" || event.previous.spec?.podCIDR === undefined)
      allocated.set(name, podRangesOf(event.object));
  });
  return controller;
}
