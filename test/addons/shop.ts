// A small application that uses every operator: Flux deploys it from Git, cert-manager issues its certificate, Traefik
// serves it, CloudNativePG holds its data, and Prometheus scrapes the cluster below it.
import { Agent, request } from "undici";
import type { Lease, Pod, Secret, Service } from "@triarch/apimachinery";
import type { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import type { GitServer } from "./git-server.ts";
import { postgresImage } from "./operator-installs.ts";

const operatorNamespaces = ["cnpg-system", "cert-manager", "flux-system", "traefik", "monitoring"];

/** Polls slowly, because the test's own kubectl would otherwise compete with the operators for CPU. */
export function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  return until(what, 300_000, look, 2000);
}

const application = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: db, namespace: shop}
spec:
  instances: 2
  imageName: ${postgresImage}
  imagePullPolicy: IfNotPresent
  storage: {size: 1Gi}
  smartShutdownTimeout: 5
  stopDelay: 20
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: own, namespace: shop}
spec: {selfSigned: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: triarch/busybox:local
        command: [sh, -c, "echo open > /tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
`;

const site = (name: string): string => `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: ${name}, namespace: shop, annotations: {cert-manager.io/issuer: own, cert-manager.io/common-name: ${name}}}
spec:
  tls: [{hosts: [${name}.shop.test], secretName: ${name}-tls}]
  rules:
  - host: ${name}.shop.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
---
apiVersion: postgresql.cnpg.io/v1
kind: Database
metadata: {name: ${name}, namespace: shop}
spec: {name: ${name}, owner: app, cluster: {name: db}}
`;

const source = (url: string): string => `
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: shop, namespace: flux-system}
spec: {url: "${url}", ref: {branch: main}, interval: 5s}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop, namespace: flux-system}
spec: {sourceRef: {kind: GitRepository, name: shop}, interval: 1m, retryInterval: 5s, prune: true}
`;

export class Shop {
  readonly #cluster: TestCluster;
  readonly #git: GitServer;

  constructor(cluster: TestCluster, git: GitServer) {
    this.#cluster = cluster;
    this.#git = git;
  }

  async deploy(): Promise<void> {
    await this.#git.commit("application.yaml", application);
    await this.#cluster.mustKubectl(["apply", "-f", "-"], { input: source(this.#git.url) });
  }

  /** Commits a site with its own certificate and database. */
  addSite(name: string): Promise<void> {
    return this.#git.commit(`${name}.yaml`, site(name));
  }

  /** The site's page, through Traefik's load balancer address, trusting only the certificate that was issued for it. */
  async page(name: string): Promise<string> {
    const secret = await this.#cluster.get<Secret>("-n", "shop", `secret/${name}-tls`);
    const service = await this.#cluster.get<Service>("-n", "traefik", "service/traefik");
    const address = service.status?.loadBalancer?.ingress?.[0]?.ip;
    if (address === undefined) throw new Error("Traefik has no address");
    const host = `${name}.shop.test`;
    const ca = Buffer.from(secret.data?.["tls.crt"] ?? "", "base64");
    const dispatcher = new Agent({ connect: { ca, servername: host }, pipelining: 0 });
    const options = { dispatcher, headers: { host }, signal: AbortSignal.timeout(5000) };
    const { statusCode, body } = await request(`https://${address}/`, options);
    const text = await body.text();
    if (statusCode !== 200) throw new Error(`${host}: ${statusCode} ${text}`);
    return text;
  }

  async sql(role: "primary" | "replica", database: string, statement: string): Promise<string> {
    const service = `service/db-${role === "primary" ? "rw" : "ro"}`;
    const psql = ["psql", "--dbname", database, "--quiet", "--no-align", "--tuples-only", "--command", statement];
    return (await this.#cluster.mustKubectl(["-n", "shop", "exec", service, "-c", "postgres", "--", ...psql])).trim();
  }

  /** How many API servers Prometheus has scraped successfully since that time. */
  async scrapedServers(sinceMs: number): Promise<number> {
    const query = `count(up{job="apiserver"} == 1 and timestamp(up{job="apiserver"}) > ${sinceMs / 1000})`;
    const path = `/api/v1/namespaces/monitoring/services/prometheus:web/proxy/api/v1/query?query=`;
    const response = await this.#cluster.mustKubectl(["get", "--raw", path + encodeURIComponent(query)]);
    return Number((JSON.parse(response) as { data: { result: { value: string[] }[] } }).data.result[0]?.value[1] ?? 0);
  }

  async untilOperatorsReady(): Promise<void> {
    for (const namespace of operatorNamespaces) {
      const wait = ["-n", namespace, "wait", "--for=condition=Available", "deployment", "--all", "--timeout=20s"];
      await eventually(`the Deployments of ${namespace}`, () => this.#cluster.mustKubectl(wait));
    }
  }

  /** Every Lease that an operator holds. cert-manager's are in kube-system. */
  async leases(): Promise<readonly Lease[]> {
    const { items } = await this.#cluster.get<{ items: Lease[] }>("leases", "--all-namespaces");
    return items.filter(
      ({ metadata: { namespace = "", name = "" } = {} }) =>
        [...operatorNamespaces, "shop"].includes(namespace) || name.startsWith("cert-manager"),
    );
  }

  /** The id of each running container of the operators and the application, by pod. */
  async containers(): Promise<Readonly<Record<string, readonly (string | undefined)[]>>> {
    const { items } = await this.#cluster.get<{ items: Pod[] }>("pods", "--all-namespaces");
    const pods = items.filter(
      ({ metadata, status }) =>
        [...operatorNamespaces, "shop"].includes(metadata?.namespace ?? "") && status?.phase !== "Succeeded",
    );
    return Object.fromEntries(
      pods.map(({ metadata, status }) => [
        metadata?.name ?? "",
        (status?.containerStatuses ?? []).map(({ containerID }) => containerID),
      ]),
    );
  }
}
