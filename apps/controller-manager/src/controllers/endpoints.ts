import type { Endpoints, Service } from "@triarch/apimachinery";
import { ApiError, objectKey, resourceRefs, splitKey } from "@triarch/client";
import { planEndpoints } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { watchServicePods } from "../service-pods.ts";

/** Older leader elections keep their record in an Endpoints object that belongs to no Service. */
const leaderAnnotation = "control-plane.alpha.kubernetes.io/leader";

export function endpointsController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const services = informers.get<Service>(resourceRefs.services);
  const endpoints = informers.get<Endpoints>(resourceRefs.endpoints);

  async function reconcile(key: string): Promise<void> {
    const service = services.lister.get(key);
    const present = endpoints.lister.get(key);
    if (service === undefined) {
      // Endpoints are deleted with the Service of the same name, whether or not it had a selector.
      if (present !== undefined) await remove(present);
      return;
    }
    const plan = planEndpoints(service, selection.podsOf(service), present);
    if (plan.kind === "create") await client.create(resourceRefs.endpoints, plan.endpoints);
    if (plan.kind === "update") await client.update(resourceRefs.endpoints, plan.endpoints);
  }

  async function remove(present: Endpoints): Promise<void> {
    const uid = present.metadata?.uid ?? "";
    try {
      await client.delete(resourceRefs.endpoints, splitKey(objectKey(present)), { preconditions: { uid } });
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 404) throw error;
    }
  }

  const controller = queueController(context, "endpoints", { concurrency: 5, reconcile });
  services.onChange((event) => controller.queue.add(objectKey(event.object)));
  endpoints.onChange((event) => {
    const key = objectKey(event.object);
    if (services.lister.get(key) !== undefined) controller.queue.add(key);
  });
  const selection = watchServicePods(context, (key) => controller.queue.add(key));
  return {
    name: controller.name,
    run: (signal) => {
      // Services may have been deleted while no controller was running.
      for (const item of endpoints.lister.list()) {
        if (item.metadata?.annotations?.[leaderAnnotation] === undefined) controller.queue.add(objectKey(item));
      }
      return controller.run(signal);
    },
  };
}
