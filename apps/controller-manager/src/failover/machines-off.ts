// Releases what a machine holds when the operator has stated that it is off (ADR 23).
import type { Lease, Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { holderRecordOf, isDeclaredOff, isOfNode, type HolderRecord } from "@triarch/failover";
import { isOutOfService, nameOf } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { HolderRecords } from "./holder-records.ts";

export function machinesOffController(context: ControllerContext): Controller {
  const { client, informers, logger } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const records = new HolderRecords(context);
  /** By name, until it has been reconciled: a Node that was deleted while it had the taint. */
  const deletedWhenOff = new Map<string, Node>();

  async function isOff(record: HolderRecord): Promise<boolean> {
    const { node: name, unknown } = record;
    const [cached, deleted] = [nodes.lister.get(name), deletedWhenOff.get(name)];
    const heedsTaint = unknown?.hasPastTaint !== true;
    if (heedsTaint && isOfNode(record, deleted)) return true;
    const says = (node: Node | undefined): boolean =>
      node === undefined ? unknown?.mayBeLost === true : heedsTaint && isOutOfService(node) && isOfNode(record, node);
    // The cache of Nodes may be behind that of the records.
    return says(cached) && says(await client.get<Node>(resourceRefs.nodes, { name }).catch(ignore(404)));
  }

  async function reconcile(name: string): Promise<void> {
    for (const cached of records.named(name)) {
      if (!(await isOff(cached.record))) continue;
      await records.delete(cached);
      logger.warn({ node: name }, "released the pods of a machine that the operator has declared off");
    }
    deletedWhenOff.delete(name);
  }

  const controller = queueController(context, "machines-off", { concurrency: 4, reconcile });
  nodes.onChange(({ type, object }) => {
    if (type === "deleted" && isDeclaredOff(object)) deletedWhenOff.set(nameOf(object), object);
    if (type === "deleted" || isOutOfService(object)) controller.queue.add(nameOf(object));
  });
  informers.get<Lease>(resourceRefs.leases).onChange(({ type, object }) => {
    const record = type === "deleted" ? undefined : holderRecordOf(object);
    if (record !== undefined) controller.queue.add(record.node);
  });
  return controller;
}
