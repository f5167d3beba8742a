// The Prometheus of deploy/monitoring, reached through the API server's Service proxy.
import { stringify } from "yaml";
import { seededRng, systemClock, utf8Text } from "@triarch/base";
import { kubeClientFromFile, type KubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { recordingRules } from "./kube-prometheus.ts";
import type { Sample } from "./panel-coverage.ts";

const requestTimeoutMs = 30_000;
const namespacePath = "/api/v1/namespaces/monitoring";

type QueryResult =
  | { resultType: "vector"; result: Sample[] }
  | { resultType: "matrix"; result: { metric: Sample["metric"]; values: Sample["value"][] }[] }
  | { resultType: "scalar" | "string"; result: Sample["value"] };

export class Prometheus {
  readonly #client: KubeClient;

  private constructor(client: KubeClient) {
    this.#client = client;
  }

  static async connect(kubeconfig: string): Promise<Prometheus> {
    const options = { clock: systemClock, rng: seededRng(1), userAgent: "triarch-monitoring" };
    return new Prometheus(await kubeClientFromFile(kubeconfig, options, { platform }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
  }

  /** The `data` of a path below /api/v1. @throws Error with Prometheus' message */
  async get<T>(path: string): Promise<T> {
    const response = await this.#request("GET", `${namespacePath}/services/prometheus:web/proxy/api/v1/${path}`);
    return (JSON.parse(response) as { data: T }).data;
  }

  /** A scalar becomes a sample without labels, and a range its samples. */
  readonly query = async (expression: string): Promise<readonly Sample[]> => {
    const { resultType, result } = await this.get<QueryResult>(`query?query=${encodeURIComponent(expression)}`);
    if (resultType === "vector") return result;
    if (resultType !== "matrix") return [{ metric: {}, value: result }];
    return result.flatMap(({ metric, values }) => values.map((value) => ({ metric, value })));
  };

  /** Adds kube-prometheus' recording rules to the ConfigMap, and restarts Prometheus, which loses its samples. */
  async loadRules(checkout: string): Promise<void> {
    const path = `${namespacePath}/configmaps/prometheus`;
    const configMap = JSON.parse(await this.#request("GET", path)) as { data: Record<string, string> };
    configMap.data["kube-prometheus.rules.yaml"] = stringify(recordingRules(checkout));
    await this.#request("PUT", path, configMap);
    await this.#request("DELETE", `${namespacePath}/pods?labelSelector=app.kubernetes.io/name=prometheus`);
  }

  async #request(method: "GET" | "PUT" | "DELETE", path: string, body?: object): Promise<string> {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    const response = await this.#client.raw({ method, path, signal, ...(body === undefined ? {} : { body }) });
    const text = utf8Text(response.body);
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: HTTP ${response.statusCode}: ${text}`);
    return text;
  }
}
