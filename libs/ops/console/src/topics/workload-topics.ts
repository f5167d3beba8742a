import * as z from "zod";
import { ApiError, resourcePath, resourceRefs, type KubeClient } from "@triarch/client";
import type { EventRow, NodeRow, PodRow, Tone } from "@triarch/console-model";
import { ignoreForbidden } from "../cluster/problem.ts";
import { name, optionalName, selection } from "../cluster/schemas.ts";
import { byName, pageOf } from "./paging.ts";
import type { TopicTable } from "./topic.ts";
import { eventSource, nodeSource, podSource, rolloutSources } from "./workload-rows.ts";

const intervalMs = 1_000;
const logTail = { tailLines: "300", limitBytes: String(1024 * 1024) };
const inNamespace = { ...selection, namespace: optionalName };

export const workloadTopics: TopicTable<"nodes" | "pods" | "rollouts" | "events" | "logs" | "permissions"> = {
  nodes: {
    params: z.object(selection),
    intervalMs,
    open: (params, { cluster, signal }) => {
      const [readNodes, readPods] = [cluster.watch(nodeSource, "", signal), cluster.watch(podSource, "", signal)];
      return async () => {
        const [nodes, pods] = await Promise.all([readNodes(), readPods().catch(ignoreForbidden)]);
        const page = pageOf(nodes, params, {
          text: nodeText,
          order: (left, right) => Number(left.isReady) - Number(right.isReady) || byName(left, right),
        });
        return pods === undefined ? page : { ...page, rows: withPodCounts(page.rows, pods) };
      };
    },
  },
  pods: {
    params: z.object({ ...inNamespace, node: optionalName }),
    intervalMs,
    open: (params, { cluster, signal }) => {
      const readPods = cluster.watch(podSource, params.namespace, signal);
      return async () => {
        const pods = (await readPods()).filter(({ node }) => params.node === "" || node === params.node);
        const text = (pod: PodRow): string => [pod.namespace, pod.name, pod.node, pod.status, ...pod.labels].join(" ");
        return pageOf(pods, params, { text, order: byName });
      };
    },
  },
  rollouts: {
    params: z.object(inNamespace),
    intervalMs,
    open: (params, { cluster, signal }) => {
      const readers = rolloutSources.map((source) => cluster.watch(source, params.namespace, signal));
      return async () => {
        const rows = (await Promise.all(readers.map((read) => read()))).flat();
        return pageOf(rows, params, {
          text: (row) => [row.resource, row.namespace, row.name, row.status].join(" "),
          order: byName,
        });
      };
    },
  },
  events: {
    params: z.object({ ...inNamespace, pod: optionalName }),
    intervalMs,
    open: (params, { cluster, signal }) => {
      const isWanted = ({ object }: EventRow): boolean => params.pod === "" || object === `Pod/${params.pod}`;
      const readEvents = cluster.watch(eventSource, params.namespace, signal);
      return async () =>
        pageOf((await readEvents()).filter(isWanted), params, {
          text: (row) => [row.namespace, row.object, row.reason, row.message, row.isWarning ? "Warning" : ""].join(" "),
          order: (left, right) => right.atMs - left.atMs,
        });
    },
  },
  // The tail is read again each time, which also carries it through a failover and a restart of the container.
  logs: {
    params: z.object({ namespace: name, pod: name, container: name }),
    intervalMs,
    open:
      ({ namespace, pod, container }, { cluster, signal }) =>
      async () => {
        const query = new URLSearchParams({ container, ...logTail }).toString();
        const path = `${resourcePath(resourceRefs.pods, { namespace, name: pod })}/log?${query}`;
        return send(await cluster.connection.client(), { method: "GET", path, signal });
      },
  },
  permissions: {
    params: z.object({ namespace: optionalName }),
    intervalMs: 15_000,
    open:
      ({ namespace }, { cluster }) =>
      async () => {
        const client = await cluster.connection.client();
        const [mayScale, mayCordon, mayEvict] = await Promise.all([
          isAllowed(client, { verb: "patch", group: "apps", resource: "deployments", subresource: "scale", namespace }),
          isAllowed(client, { verb: "patch", resource: "nodes" }),
          isAllowed(client, { verb: "create", resource: "pods", subresource: "eviction" }),
        ]);
        return { mayScale, mayCordon, mayDrain: mayCordon && mayEvict };
      },
  },
};

function nodeText({ name, zone, address, runtime, isReady, isCordoned }: NodeRow): string {
  return [name, zone, address, runtime, isReady ? "Ready" : "NotReady", isCordoned ? "Cordoned" : ""].join(" ");
}

function withPodCounts(nodes: readonly NodeRow[], pods: readonly PodRow[]): readonly NodeRow[] {
  const counts = new Map<string, Record<Tone, number>>(
    nodes.map((node) => [node.name, { good: 0, warning: 0, bad: 0, neutral: 0 }]),
  );
  for (const { node, tone } of pods) {
    const count = counts.get(node);
    if (count !== undefined) count[tone] += 1;
  }
  return nodes.map((node) => ({ ...node, pods: counts.get(node.name) }));
}

/** This only decides which buttons are enabled. The API server authorizes each request. */
async function isAllowed(client: KubeClient, resourceAttributes: object): Promise<boolean> {
  const review = await send(client, {
    method: "POST",
    path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
    body: { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec: { resourceAttributes } },
  });
  return (JSON.parse(review) as { readonly status?: { readonly allowed?: boolean } }).status?.allowed === true;
}

async function send(client: KubeClient, request: Parameters<KubeClient["raw"]>[0]): Promise<string> {
  const { statusCode, body } = await client.raw(request);
  const text = Buffer.from(body).toString();
  if (statusCode < 300) return text;
  throw new ApiError(statusCode, text.startsWith("{") ? (JSON.parse(text) as ApiError["status"]) : { message: text });
}
