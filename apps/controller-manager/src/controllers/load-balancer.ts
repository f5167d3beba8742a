import { isOnHostAddresses, type Node, type Service } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { ingressIps, planLoadBalancer, type LoadBalancerPlan } from "@triarch/reconcile";
import { nowOf, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { hostAddressReader } from "./load-balancer-hosts.ts";

const retryMs = 60_000;
/** An event expires after an hour. */
const reminderMs = 1_800_000;
/** Another implementation has this long to give a Service of its class an address. */
const classPatienceMs = 60_000;

/** Assigns addresses from the pool to LoadBalancer Services. The nodes' kube-proxies announce and serve them. */
export function loadBalancerController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const { loadBalancerPool: pool, loadBalancerHosts, loadBalancerService } = context.options.network ?? {};
  const services = informers.get<Service>(resourceRefs.services);
  const holdersOf = informers.index<Service>(resourceRefs.services, "ingressIp", ingressIps);
  const ofType = informers.index<Service>(resourceRefs.services, "type", ({ spec }) => [spec?.type ?? ""]);
  const nodesAt = informers.index<Node>(resourceRefs.nodes, "address", ({ status }) =>
    (status?.addresses ?? []).map(({ address }) => address),
  );
  const recorder = context.recorder("service-controller");
  /** Each Service as of its last write, until the informer shows a version that needs none. */
  const written = new Map<string, Service>();
  /** The Services that lack something, with their last warning. */
  const waiting = new Map<string, { readonly message: string; readonly atMs: number }>();
  const controller = queueController(context, "service-lb", { concurrency: 1, reconcile });
  const hostsOf =
    loadBalancerHosts &&
    hostAddressReader(context, loadBalancerHosts, (key) => {
      const keys =
        key === undefined
          ? [...waiting.keys(), ...ofType("LoadBalancer").filter(isOnHostAddresses).map(objectKey)]
          : [key];
      for (const changed of keys) controller.queue.add(changed);
    });

  async function reconcile(key: string): Promise<number | undefined> {
    const service = services.lister.get(key);
    if (service === undefined) {
      for (const known of [written, waiting]) known.delete(key);
      return undefined;
    }
    const isBalancer = service.spec?.type === "LoadBalancer";
    const plan = planLoadBalancer(service, {
      pool: pool ?? [],
      hosts: isBalancer && (loadBalancerService ?? key) === key ? hostsOf?.(service) : undefined,
      isTaken: (ip) => nodesAt(ip).length > 0 && (isOnHostAddresses(service) || !ingressIps(service).includes(ip)),
      others: isBalancer
        ? [...ofType("LoadBalancer"), ...written.values()].filter((other) => objectKey(other) !== key)
        : [],
      reserved: ingressIps(written.get(key) ?? {}),
      now: nowOf(clock).text,
    });
    const { status, ips } = plan;
    if (status === undefined) written.delete(key);
    else {
      written.set(key, { ...service, status });
      await client.update(resourceRefs.services, { ...service, status }, { subresource: "status" });
      if (ips.length > 0)
        recorder.event(referenceTo(service, "v1", "Service"), "Normal", "EnsuredLoadBalancer", "Ensured load balancer");
    }
    const isPending = isBalancer && ips.length + (service.status?.loadBalancer?.ingress?.length ?? 0) === 0;
    return warn(service, plan, isPending) || isPending ? retryMs : undefined;
  }

  /** @returns whether there is a warning */
  function warn(service: Service, { problem, warning }: LoadBalancerPlan, isPending: boolean): boolean {
    const key = objectKey(service);
    const message = problem ?? warning ?? (isPending ? unservedCause(service) : undefined);
    const last = waiting.get(key);
    if (message === undefined) waiting.delete(key);
    else if (last?.message !== message || clock.monotonicMs() - last.atMs >= reminderMs) {
      waiting.set(key, { message, atMs: clock.monotonicMs() });
      const reason = warning === undefined ? "SyncLoadBalancerFailed" : "LoadBalancerIncomplete";
      recorder.event(referenceTo(service, "v1", "Service"), "Warning", reason, message);
    }
    return message !== undefined;
  }

  function unservedCause({ metadata, spec }: Service): string | undefined {
    if (spec?.loadBalancerClass === undefined && pool === undefined)
      return "The cluster has no addresses for load balancers: run `triarch config set load-balancer-pool nodes`, or set it to virtual-ip or to unused addresses. Beside another implementation, set it to none";
    if (clock.nowMs() - Date.parse(metadata?.creationTimestamp ?? "") < classPatienceMs) return undefined;
    return spec?.loadBalancerClass === undefined
      ? "load-balancer-pool is none, and no other implementation has assigned an address: install one, or change the setting"
      : `No controller of the class ${spec.loadBalancerClass} has assigned an address: install it, or create the Service without loadBalancerClass`;
  }

  services.onChange((event) => {
    const neighbours = new Set(ingressIps(event.object).flatMap((ip) => holdersOf(ip)));
    for (const service of [event.object, ...neighbours]) controller.queue.add(objectKey(service));
    const former = event.type === "updated" ? event.previous : event.object;
    if (ingressIps(former).length > 0) for (const key of waiting.keys()) controller.queue.add(key);
  });
  return controller;
}
