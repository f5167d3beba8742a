// The drill's own Deployment and Service. It shows whether controllers, scheduler and kube-proxy do their work.
import type { Deployment, Pod, Service } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { localImage } from "@triarch/machine";

const labels = { app: "drill" };
const port = 8080;

export class Workload {
  readonly #client: KubeClient;
  readonly #key: { readonly namespace: string; readonly name: string };
  readonly #isPlain: boolean;
  readonly #initialReplicas: number;
  #replicas: number;

  constructor(client: KubeClient, namespace: string, { isPlain = false } = {}) {
    this.#client = client;
    this.#isPlain = isPlain;
    // A plain one has a pod on each of three nodes, so that any of them can be chosen.
    this.#initialReplicas = isPlain ? 3 : 2;
    this.#replicas = this.#initialReplicas;
    this.#key = { namespace, name: "web" };
  }

  /** @param serves false on hollow nodes, whose containers cannot be probed. @returns the Service's address */
  async create(serves: boolean): Promise<string> {
    const container = {
      name: "web",
      image: localImage,
      command: ["sh", "-c", `mkdir -p /srv && hostname > /srv/index.html && exec httpd -f -p ${port} -h /srv`],
      ...(serves ? { readinessProbe: { tcpSocket: { port }, periodSeconds: 1 } } : {}),
    };
    // These pods leave a failed node at once, long before the user's pods would.
    const tolerations = ["not-ready", "unreachable"].map(
      (reason) =>
        ({
          key: `node.kubernetes.io/${reason}`,
          operator: "Exists",
          effect: "NoExecute",
          tolerationSeconds: 0,
        }) as const,
    );
    const spread = {
      maxSkew: 1,
      topologyKey: "kubernetes.io/hostname",
      whenUnsatisfiable: "DoNotSchedule",
      nodeTaintsPolicy: "Honor",
      labelSelector: { matchLabels: labels },
    } as const;
    const placement = this.#isPlain ? { topologySpreadConstraints: [spread] } : { tolerations };
    const template = {
      metadata: { labels },
      spec: { containers: [container], ...placement, terminationGracePeriodSeconds: 1 },
    };
    const metadata = this.#key;
    const service = await this.#client.create<Service>(resourceRefs.services, {
      metadata,
      spec: { selector: labels, ports: [{ port: 80, targetPort: port }] },
    });
    await this.#client.create<Deployment>(resourceRefs.deployments, {
      metadata,
      spec: { replicas: this.#replicas, selector: { matchLabels: labels }, template },
    });
    return service.spec?.clusterIP ?? "";
  }

  /** Adds one replica. It may be repeated. */
  async grow(): Promise<void> {
    this.#replicas = this.#initialReplicas + 1;
    await this.#client.patch(
      resourceRefs.deployments,
      this.#key,
      { spec: { replicas: this.#replicas } },
      { type: "merge" },
    );
  }

  async pods(): Promise<Pod[]> {
    const { items } = await this.#client.list<Pod>(resourceRefs.pods, {
      namespace: this.#key.namespace,
      labelSelector: `app=${labels.app}`,
    });
    return items.filter((pod) => pod.metadata?.deletionTimestamp === undefined);
  }

  /** Whether all wanted replicas exist and meet the condition. */
  async all(condition: (pod: Pod) => boolean): Promise<boolean> {
    return (await this.pods()).filter(condition).length >= this.#replicas;
  }
}
