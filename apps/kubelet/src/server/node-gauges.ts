// Gauges that are read from the kubelet's state on each scrape.
import { X509Certificate } from "node:crypto";
import type { Platform } from "@triarch/platform";
import { Gauge, type Registry } from "@triarch/telemetry";
import type { KubeletOptions } from "../kubelet-options.ts";
import { allStatuses } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";

export function registerNodeGauges(
  platform: Platform,
  registry: Registry,
  { nodeName, tls, tlsFiles, clock }: Pick<KubeletOptions, "nodeName" | "tls" | "tlsFiles" | "clock">,
  manager: Pick<PodManager, "pods">,
): void {
  const gauge = (name: string, help: string, labels: Record<string, string>, value: () => number | Promise<number>) =>
    new Gauge({
      name: `kubelet_${name}`,
      help,
      labelNames: Object.keys(labels),
      registers: [registry],
      async collect() {
        this.set(labels, await value());
      },
    });
  const runningContainers = (): number =>
    manager
      .pods()
      .flatMap(({ status }) => allStatuses(status))
      .filter(({ state }) => state?.running).length;
  let certificate = new X509Certificate(tls.cert);
  const certificateSeconds = async (): Promise<number> => {
    try {
      if (tlsFiles !== undefined)
        certificate = new X509Certificate(await platform.files.readFile(tlsFiles.certificateFile));
    } catch {
      // The server keeps its last valid certificate too.
    }
    return Math.floor((certificate.validToDate.getTime() - clock.nowMs()) / 1000);
  };
  gauge("node_name", "1 for the node in the label", { node: nodeName }, () => 1);
  gauge("pods", "pods on this node", {}, () => manager.pods().length);
  gauge("running_pods", "pods that are admitted and not terminating", {}, () => manager.pods("running").length);
  gauge("running_containers", "running containers", { container_state: "running" }, runningContainers);
  gauge("certificate_manager_server_ttl_seconds", "time until the serving certificate expires", {}, certificateSeconds);
}
