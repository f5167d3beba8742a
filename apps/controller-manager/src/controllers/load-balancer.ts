import type { Node, Service } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client/internal";
import { objectKey } from "@triarch/informer/internal";
import { ingressIps, planLoadBalancer } from "@triarch/reconcile";
import { nowOf, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";

const retryMs = 60_000;

/** Assigns addresses from the pool to LoadBalancer Services. The nodes' kube-proxies announce them. */
export function loadBalancerController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pool = context.options.network?.loadBalancerPool ?? [];
  const services = informers.get<Service>(resourceRefs.services);
  const holdersOf = informers.index<Service>(resourceRefs.services, "ingressIp", ingressIps);
  const nodesAt = informers.index<Node>(resourceRefs.nodes, "address", ({ status }) =>
    (status?.addresses ?? []).map(({ address }) => address),
  );
  const recorder = context.recorder("service-controller");
  /** The addresses of each Service's last write, until the informer shows a version that needs none. */
  const reserved = new Map<string, readonly string[]>();
  const waiting = new Set<string>();

  function isTaken(ip: string, service: Service): boolean {
    const holders = holdersOf(ip);
    // A late write of a former leader can duplicate an address. The oldest Service keeps it.
    if (holders.includes(service)) return holders.some((holder) => seniority(holder) < seniority(service));
    return (
      holders.length + nodesAt(ip).length > 0 ||
      [...reserved].some(([key, ips]) => key !== objectKey(service) && ips.includes(ip))
    );
  }

  async function reconcile(key: string): Promise<number | undefined> {
    waiting.delete(key);
    const service = services.lister.get(key);
    if (service === undefined) return void reserved.delete(key);
    const { status, ips, problem } = planLoadBalancer(service, {
      pool,
      isTaken: (ip) => isTaken(ip, service),
      reserved: reserved.get(key) ?? [],
      now: nowOf(context.clock).text,
    });
    if (problem !== undefined) waiting.add(key);
    if (status === undefined) reserved.delete(key);
    else {
      reserved.set(key, ips);
      await client.update(resourceRefs.services, { ...service, status }, { subresource: "status" });
      const reference = referenceTo(service, "v1", "Service");
      if (problem !== undefined) recorder.event(reference, "Warning", "SyncLoadBalancerFailed", problem);
      else if (ips.length > 0) recorder.event(reference, "Normal", "EnsuredLoadBalancer", "Ensured load balancer");
    }
    return problem === undefined ? undefined : retryMs;
  }

  const controller = queueController(context, "service-lb", { concurrency: 1, reconcile });
  services.onChange((event) => {
    for (const service of [event.object, ...ingressIps(event.object).flatMap((ip) => holdersOf(ip))])
      controller.queue.add(objectKey(service));
    const former = event.type === "updated" ? event.previous : event.object;
    if (ingressIps(former).length > 0) for (const key of waiting) controller.queue.add(key);
  });
  return controller;
}

function seniority(service: Service): string {
  return `${service.metadata?.creationTimestamp} ${objectKey(service)}`;
}
