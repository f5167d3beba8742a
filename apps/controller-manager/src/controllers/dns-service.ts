// The Service kube-system/kube-dns, in which charts look up the DNS address. It also reserves that address.
import type { Service } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";

const key = "kube-system/kube-dns";
/** After a deletion, an administrator has this long to install another DNS server under the name or at the address. */
const dnsServiceGraceMs = 300_000;

/** Without a DNS address it does nothing. It never changes a Service that exists. */
export function dnsServiceController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const address = context.options.network?.dnsServiceIp ?? "none";
  const services = informers.get<Service>(resourceRefs.services);
  const isDns = (service: Service): boolean =>
    objectKey(service) === key || (service.spec?.clusterIPs ?? []).includes(address);
  let notBeforeMs = -Infinity;

  async function reconcile(): Promise<number | undefined> {
    if (address === "none" || services.lister.list().some(isDns)) return undefined;
    const leftMs = notBeforeMs - clock.monotonicMs();
    if (leftMs > 0) return leftMs;
    await client.create(resourceRefs.services, dnsService(address));
    return undefined;
  }

  const controller = queueController(context, "dns-service", { concurrency: 1, reconcile });
  controller.queue.add(key);
  services.onChange(({ type, object }) => {
    if (type !== "deleted" || !isDns(object)) return;
    notBeforeMs = clock.monotonicMs() + dnsServiceGraceMs;
    controller.queue.add(key);
  });
  return controller;
}

/** Each node serves the address itself. The proxy name keeps kube-proxy from rejecting a Service without endpoints. */
function dnsService(address: string): Service {
  const labels = {
    "k8s-app": "kube-dns",
    "kubernetes.io/cluster-service": "true",
    "kubernetes.io/name": "KubeDNS",
    "service.kubernetes.io/service-proxy-name": "triarch-dns",
  };
  const ports = [
    { name: "dns", protocol: "UDP", port: 53 },
    { name: "dns-tcp", protocol: "TCP", port: 53 },
  ];
  return { metadata: { namespace: "kube-system", name: "kube-dns", labels }, spec: { clusterIP: address, ports } };
}
