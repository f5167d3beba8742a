// Two namespaces that the same tools fill and change in the same way. One is deleted and restored in between, and must
// then be indistinguishable from the other.
import { mkdir, writeFile } from "node:fs/promises";
import { isObject, objectAt, textAt, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { findHelm } from "../../tools/test/client-programs.ts";
import { must, top, type TestCluster } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";

const kinds = "configmaps,secrets,services,deployments,replicasets,jobs,inventories";

export const inventoryDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: inventories.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {plural: inventories, kind: Inventory}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}`;

/** Release 2 changes a field, removes another, and drops an object. */
function configMaps(tool: string, release: number): object[] {
  const configMap = (name: string, data: object) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, labels: { tool } },
    data,
  });
  if (release > 1) return [configMap(tool, { tag: "two" })];
  return [configMap(tool, { tag: "one", removed: "" }), configMap(`${tool}-pruned`, {})];
}

function workloads(release: number): object[] {
  const pod = {
    containers: [{ name: "main", image: "web", env: release > 1 ? [] : [{ name: "REMOVED", value: "1" }] }],
  };
  const labels = { app: "web" };
  const loadBalancer = (name: string) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { type: "LoadBalancer", ports: [{ port: 443 }] },
  });
  return [
    // Not in the order of their names, in which a restore creates them.
    loadBalancer("web"),
    loadBalancer("admin"),
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "web" },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    },
    {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: "migration" },
      // It finishes without a pod, and its deadline would make it fail again at any later start.
      spec: {
        activeDeadlineSeconds: 1,
        parallelism: 0,
        template: { spec: { restartPolicy: "Never", containers: [{ name: "main", image: "migrate" }] } },
      },
    },
    { apiVersion: "example.test/v1", kind: "Inventory", metadata: { name: "apps" }, spec: { release } },
  ];
}

export class Twin {
  readonly name: string;
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
  }

  kubectl(command: string): Promise<string> {
    return this.#cluster.mustKubectl(["-n", this.name, ...command.split(" ")]);
  }

  /** @returns what the tools print */
  async deploy(release: number): Promise<string[]> {
    const apply = async (tool: string, flags: string, items: readonly object[]): Promise<string> => {
      const file = this.#cluster.file(`${this.name}-${tool}.json`);
      await writeFile(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
      return this.kubectl(`apply -f ${file} ${flags}`);
    };
    const prune = "--prune --prune-allowlist=core/v1/ConfigMap";
    const printed = [
      await apply("client", `${prune} -l tool=client`, configMaps("client", release)),
      await apply("server", "--server-side", configMaps("server", release)),
      // As Flux and Argo CD apply.
      await apply("gitops", "--server-side --field-manager=gitops --force-conflicts", workloads(release)),
    ];
    await this.#helm(release);
    await this.kubectl("rollout status deployment/web");
    return printed;
  }

  /** What others than the deployment tools write. */
  async operate(): Promise<void> {
    await this.kubectl("annotate configmap/helm configmap/server note=kept");
    await this.kubectl("scale deployment/web --replicas=0");
    await this.kubectl('patch inventory/apps --subresource=status --type=merge -p {"status":{"entries":["web"]}}');
    await this.kubectl("wait job/migration --for=condition=Failed");
    await this.kubectl("wait service/web service/admin --for=jsonpath={.status.loadBalancer.ingress[0].ip}");
  }

  /** What must survive a restore although it differs between the twins. */
  async identity(): Promise<string> {
    const fields = "{.items[*].status.loadBalancer.ingress},{.items[*].spec.clusterIP},{.items[*].status.conditions}";
    return this.kubectl(`get services,jobs -o jsonpath=${fields}`);
  }

  /** The objects by kind and name, without what necessarily differs between two namespaces. */
  async content(): Promise<Record<string, JsonValue>> {
    const { items } = JSON.parse(await this.kubectl(`get ${kinds} -o json --show-managed-fields`)) as {
      items: JsonObject[];
    };
    const labelOf = (item: JsonObject) => `${textAt(item, "kind")}/${textAt(objectAt(item, "metadata"), "name")}`;
    return Object.fromEntries(items.map((item) => [labelOf(item), this.#comparable(item)]));
  }

  #comparable(object: JsonObject): JsonValue {
    const { kind, status, data } = object;
    const assigned =
      /^(uid|resourceVersion|creationTimestamp|time|generation|clusterIPs?|nodePort|modifiedAt|createdAt)$/;
    const kept = {
      ...object,
      status: kind === "Inventory" ? status : undefined,
      data: object["type"] === "helm.sh/release.v1" ? undefined : data,
    };
    const text = JSON.stringify(kept, (key, value: JsonValue) => {
      if (key === "managedFields" && Array.isArray(value))
        return Object.fromEntries(value.filter(isObject).flatMap(byManager));
      return assigned.test(key) ? undefined : value;
    });
    return JSON.parse(
      text.replaceAll(this.name, "NAMESPACE").replaceAll(/[\da-f]{8}-[\da-f-]{27}/g, "UID"),
    ) as JsonValue;
  }

  async #helm(release: number): Promise<void> {
    const chart = this.#cluster.file(`${this.name}-chart`);
    await mkdir(`${chart}/templates`, { recursive: true });
    await writeFile(`${chart}/Chart.yaml`, "apiVersion: v2\nname: web\nversion: 1.0.0\n");
    const documents = configMaps("helm", release).map((object) => JSON.stringify(object));
    await writeFile(`${chart}/templates/all.yaml`, documents.join("\n---\n"));
    const homes = ["CACHE", "CONFIG", "DATA"].map((home) => `HELM_${home}_HOME=${this.#cluster.file("helm")}`);
    const upgrade = ["upgrade", "--install", "web", chart, "-n", this.name, "--kubeconfig", this.#cluster.kubeconfig];
    must(
      "helm upgrade",
      await runProgram("env", [...homes, findHelm(top, "4") ?? "helm", ...upgrade], { timeoutMs: 120_000 }),
    );
  }
}

/** The order of the entries depends on their times, and what a controller owns of a status on the states that it saw. */
function byManager(entry: JsonObject): [string, JsonValue][] {
  const [manager, subresource] = [textAt(entry, "manager"), textAt(entry, "subresource")];
  const isOfController = subresource === "status" && !manager.startsWith("kubectl");
  return isOfController ? [] : [[`${manager} ${textAt(entry, "operation")} ${subresource}`, entry]];
}
