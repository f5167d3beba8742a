// The images and the installation of the chart kube-prometheus-stack, for hosts without a registry.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { findHelm } from "../../tools/test/client-programs.ts";
import type { TestHost } from "../hosts/test-host.ts";
import { must, top } from "../support/cluster.ts";
import { addOnProgram, imageFromBinaries, removeImages, type ImageContent } from "./images.ts";

/** From the Debian package of that name. */
export const alertmanagerProgram = "/usr/bin/prometheus-alertmanager";
const alertmanagerTemplates = "/usr/share/prometheus/alertmanager";
export const chartPrograms = [
  "prometheus-operator",
  "prometheus-config-reloader",
  "kube-state-metrics",
  "node_exporter",
];
export const chartArchive = "kube-prometheus-stack.tgz";
export const release = "kube-prometheus-stack";

const image = (name: string) => ({ registry: "triarch.test", repository: name, tag: "local" });

/** Writes the images as `docker save` does. */
export async function saveChartImages(archive: string, prometheus: string): Promise<void> {
  const entry = (name: string, program: string, files = {}): [string, ImageContent] => [
    `triarch.test/${name}:local`,
    { programs: { [`/bin/${name}`]: program }, files, instructions: [`ENTRYPOINT ["/bin/${name}"]`] },
  ];
  const images = new Map([
    ...chartPrograms.map((name) => entry(name, addOnProgram(name))),
    entry("prometheus", prometheus),
    entry("alertmanager", alertmanagerProgram, { [alertmanagerTemplates]: alertmanagerTemplates }),
  ]);
  try {
    for (const [tag, content] of images) await imageFromBinaries(tag, content);
    await runCommand("docker", ["save", "--output", archive, ...images.keys()], { timeoutMs: 300_000, platform });
  } finally {
    await removeImages([...images.keys()]);
  }
}

/** As in the guide, but with local images, short intervals, no Grafana, and a webhook certificate that no Job makes. */
export async function installChart(host: TestHost): Promise<void> {
  await host.kubectl("create", "namespace", "monitoring");
  const [, version] =
    /version (\d+\.\d+\.\d+)/.exec(await runCommand(alertmanagerProgram, ["--version"], { platform })) ?? [];
  const overrides = {
    grafana: { enabled: false },
    alertmanager: { alertmanagerSpec: { image: image("alertmanager"), version } },
    prometheus: {
      prometheusSpec: {
        image: image("prometheus"),
        version: "v2.34.0",
        scrapeInterval: "15s",
        evaluationInterval: "15s",
      },
    },
    prometheusOperator: {
      image: image("prometheus-operator"),
      prometheusConfigReloader: { image: image("prometheus-config-reloader") },
      admissionWebhooks: { patch: { enabled: false }, failurePolicy: "Ignore", caBundle: await certifyWebhook(host) },
    },
    "kube-state-metrics": { image: image("kube-state-metrics") },
    "prometheus-node-exporter": { image: { ...image("node_exporter"), distroless: false }, version: "1.10.2" },
  };
  const file = join(host.folder, "overrides.json");
  await writeFile(file, JSON.stringify(overrides));
  const install = ["install", release, addOnProgram(chartArchive), "--namespace=monitoring"];
  const flags = ["--kubeconfig", host.kubeconfig, "-f", join(top, "deploy/monitoring/values.yaml"), "-f", file];
  must("helm install", await host.runPatiently(findHelm(top, "4") ?? "helm", ...install, ...flags));
}

/** @returns the CA bundle */
async function certifyWebhook(host: TestHost): Promise<string> {
  const name = `${release}-operator`;
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "webhook-ca", ...validity });
  const dnsNames = [name, `${name}.monitoring.svc`];
  const pair = await issueCertificate(ca, { commonName: name, dnsNames, usages: ["server"], ...validity });
  const entries = Object.entries({ ca: ca.certificatePem, cert: pair.certificatePem, key: pair.keyPem });
  const literals = entries.map(([key, pem]) => `--from-literal=${key}=${pem}`);
  await host.kubectl("-n", "monitoring", "create", "secret", "generic", `${release}-admission`, ...literals);
  return btoa(ca.certificatePem);
}
