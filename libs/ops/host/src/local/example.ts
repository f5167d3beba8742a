// The example that `up` applies: a Service with three web servers that respond with their names.
import type { Deployment, Pod, Service } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import type { Runtime } from "@triarch/host-files";
import { localImage } from "@triarch/machine";
import type { Platform, WithPlatform } from "@triarch/platform";
import { isPodReadyInRun, type RunPeriod } from "../machine/this-run.ts";

const labels = { app: "hello" };
const key = { namespace: "default", name: "hello" };
const containerPort = 8080;

const exampleReplicas = 3;

/** Hollow containers serve nothing, so their web server is not probed. */
const deploymentFor = (runtime: Runtime): Deployment => ({
  metadata: { ...key, labels },
  spec: {
    replicas: exampleReplicas,
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        terminationGracePeriodSeconds: 2,
        containers: [
          {
            name: "web",
            image: localImage,
            command: [
              "sh",
              "-c",
              `mkdir -p /srv && echo "hello from $(hostname)" > /srv/index.html && exec httpd -f -p ${containerPort} -h /srv`,
            ],
            ports: [{ name: "http", containerPort }],
            ...(runtime === "hollow"
              ? {}
              : { readinessProbe: { httpGet: { path: "/", port: "http" }, periodSeconds: 1 } }),
          },
        ],
      },
    },
  },
});

const service: Service = {
  metadata: { ...key, labels },
  spec: { selector: labels, ports: [{ name: "http", port: 80, targetPort: "http" }] },
};

/** Creates the missing objects. Objects that the user has changed are left as they are. */
export async function applyExample(client: KubeClient, runtime: Runtime): Promise<void> {
  await createMissing(() => client.create(resourceRefs.deployments, deploymentFor(runtime)));
  await createMissing(() => client.create(resourceRefs.services, service));
}

export interface ExampleState {
  readonly wanted: number;
  readonly available: number;
}

/** The Deployment's status may be that of an earlier run, so the pods must confirm it. */
export function exampleStateOf(
  { metadata, spec, status }: Deployment,
  pods: readonly Pod[],
  { workers, run }: { readonly workers: readonly string[]; readonly run: RunPeriod },
): ExampleState {
  const live = pods.filter((pod) => pod.metadata?.deletionTimestamp === undefined);
  // After a restore with fewer workers, these wait for their eviction.
  const stranded = live.filter(({ spec }) => spec?.nodeName !== undefined && !workers.includes(spec.nodeName));
  const reported = status?.observedGeneration === metadata?.generation ? (status?.availableReplicas ?? 0) : 0;
  return {
    wanted: Math.max(0, (spec?.replicas ?? exampleReplicas) - stranded.length),
    available: Math.min(reported, live.filter((pod) => isPodReadyInRun(pod, run)).length),
  };
}

/** Reads the pods first: a status that is read later is no older than they are, unless its controller lags. */
export async function exampleState(
  platform: Platform,
  client: KubeClient,
  { workers, startedAtMs }: { readonly workers: readonly string[]; readonly startedAtMs: number },
): Promise<ExampleState> {
  const { items } = await client.list<Pod>(resourceRefs.pods, { namespace: key.namespace, labelSelector: "app=hello" });
  const deployment = await client.get<Deployment>(resourceRefs.deployments, key);
  return exampleStateOf(deployment, items, { workers, run: { startedAtMs, nowMs: platform.clock.nowMs() } });
}

export async function exampleAddress(client: KubeClient): Promise<string> {
  return (await client.get<Service>(resourceRefs.services, key)).spec?.clusterIP ?? "";
}

/** One request to the Service's address, from this machine. */
export function requestExample(clusterIp: string, { platform }: WithPlatform): Promise<string> {
  return new Promise((resolve, reject) => {
    const sent = platform.network.request(
      `http://${clusterIp.includes(":") ? `[${clusterIp}]` : clusterIp}/`,
      { timeout: 2_000, agent: false },
      (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("end", () => resolve(Buffer.concat(chunks).toString("utf8").trim()));
      },
    );
    sent.on("timeout", () => sent.destroy(new Error(`http://${clusterIp}/ did not respond within 2 s`)));
    sent.on("error", reject);
    sent.end();
  });
}

async function createMissing(create: () => Promise<unknown>): Promise<void> {
  try {
    await create();
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== "AlreadyExists") throw error;
  }
}
