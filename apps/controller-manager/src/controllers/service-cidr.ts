import type { Service, ServiceCIDR } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { isBeingDeleted, planServiceCidr } from "@triarch/reconcile";
import { nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";

/** Marks added Service ranges as Ready, and keeps a deleted one until no Service depends on it. */
export function serviceCidrController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const ranges = informers.get<ServiceCIDR>(resourceRefs.serviceCidrs);
  const services = informers.get<Service>(resourceRefs.services);

  async function reconcile(name: string): Promise<number | undefined> {
    const range = ranges.lister.get(name);
    if (range === undefined) return undefined;
    const users = isBeingDeleted(range) ? services.lister.list() : [];
    const addresses = users.flatMap(({ spec }) => spec?.clusterIPs ?? []).filter((ip) => ip !== "None");
    const plan = planServiceCidr(range, ranges.lister.list(), addresses, nowOf(context.clock));
    if (plan.kind === "update") await client.update(resourceRefs.serviceCidrs, plan.range);
    if (plan.kind === "updateStatus") {
      await client.update(resourceRefs.serviceCidrs, plan.range, { subresource: "status" });
    }
    return plan.kind === "wait" ? plan.againAfterMs : undefined;
  }

  const controller = queueController(context, "service-cidr", { concurrency: 1, reconcile });
  const enqueueDeleted = (): void => {
    for (const range of ranges.lister.list().filter(isBeingDeleted)) controller.queue.add(objectKey(range));
  };
  ranges.onChange(({ object }) => {
    controller.queue.add(objectKey(object));
    enqueueDeleted();
  });
  services.onChange(({ type }) => {
    if (type !== "added") enqueueDeleted();
  });
  return controller;
}
