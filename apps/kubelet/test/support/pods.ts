// Creates pods on a test node and observes them through the API and the kubelet's server.
import { request } from "node:https";
import { text } from "node:stream/consumers";
import type { Container, ContainerStatus, Event, Pod, PodSpec } from "@triarch/apimachinery";
import { resourceRefs, type KubeObject, type ResourceRef } from "@triarch/client";
import { dockerClient, localImage, withBusyboxArchive } from "@triarch/machine";
import { importIntoCri } from "@triarch/runtime-cri";
import { waitFor } from "@triarch/test-support";
import { connectRuntime } from "./session-runtime.ts";
import { criEndpoint, isReady, podWhere, type TestNode } from "./test-node.ts";

export const namespace = "default";
export const idle = "exec sleep 1000";

export function shell(name: string, script: string, more: Partial<Container> = {}): Container {
  return { name, image: localImage, command: ["sh", "-c", script], ...more };
}

export function mainStatus(pod: Pod): ContainerStatus | undefined {
  return pod.status?.containerStatuses?.[0];
}

/** A variant of the local image, which the caller removes. */
export async function deriveImage(repo: string, changes: string): Promise<string> {
  const container = await dockerClient().createContainer({ Image: localImage });
  await container.commit({ repo, tag: "1", changes }).finally(() => container.remove());
  return `${repo}:1`;
}

/** The local image with another user. On Docker the caller removes it. */
export async function imageWithUser(repo: string, user: string): Promise<string> {
  const endpoint = criEndpoint;
  if (endpoint === undefined) return deriveImage(repo, `USER ${user}`);
  await withBusyboxArchive({ [`${repo}:1`]: { User: user } }, (archive) => importIntoCri(endpoint, archive));
  return `${repo}:1`;
}

export function podsOn(node: TestNode) {
  const { client } = node;
  const where = (name: string, holds: (pod: Pod) => unknown) =>
    podWhere(client, name, String(holds), (pod) => Boolean(holds(pod)));
  const create = (name: string, script: string, main: Partial<Container> = {}, spec: Partial<PodSpec> = {}) =>
    client.create<Pod>(resourceRefs.pods, {
      metadata: { name, namespace },
      spec: {
        nodeName: node.name,
        terminationGracePeriodSeconds: 1,
        containers: [shell("main", script, main)],
        ...spec,
      },
    });
  const get = (path: string) =>
    new Promise<string>((resolve, reject) => {
      const options = { host: "127.0.0.1", port: node.kubeletPort, path, agent: false, ...node.clientCertificate };
      request(options, (response) => resolve(text(response)))
        .on("error", reject)
        .end();
    });
  const logs = (name: string, container = "main", query = "") =>
    get(`/containerLogs/${namespace}/${name}/${container}?${query}`);
  const finished = (name: string) => where(name, ({ status }) => /Succeeded|Failed/.test(status?.phase ?? ""));
  return {
    where,
    create,
    get,
    logs,
    finished,
    object: (ref: ResourceRef, name: string, body: object) =>
      client.create<KubeObject>(ref, { metadata: { name, ...(ref.namespaced && { namespace }) }, ...body }),
    patch: (name: string, patch: object, subresource: string) =>
      client.patch<Pod>(resourceRefs.pods, { namespace, name }, patch, { type: "strategic", subresource }),
    async start(...args: Parameters<typeof create>) {
      await create(...args);
      return where(args[0], isReady);
    },
    /** Runs a script once. @returns its output */
    async output(...[name, script, main, spec]: Parameters<typeof create>) {
      await create(name, script, main, { restartPolicy: "Never", ...spec });
      await finished(name);
      return (await logs(name)).trim();
    },
    /** @returns why the pod's container cannot start */
    async blocked(...args: Parameters<typeof create>) {
      await create(...args);
      const pod = await where(args[0], (pod) => mainStatus(pod)?.state?.waiting?.message);
      return mainStatus(pod)?.state?.waiting;
    },
    logged: (name: string, part: string, container = "main") =>
      waitFor(
        async () => {
          const log = await logs(name, container);
          return log.includes(part) ? log : undefined;
        },
        { what: `${name} logs ${part}` },
      ),
    event: (name: string, reason: string) =>
      waitFor(
        async () => {
          const fieldSelector = `involvedObject.name=${name},reason=${reason}`;
          return (await client.list<Event>(resourceRefs.events, { namespace, fieldSelector })).items[0]?.message;
        },
        { what: `event ${reason} of ${name}` },
      ),
    /** The running containers, or all. */
    async containers(name: string, all = false) {
      await using runtime = await connectRuntime(node.clusterId);
      const uids = (await runtime.listPods()).filter(({ pod }) => pod.name === name).map(({ pod }) => pod.uid);
      const records = await Promise.all(uids.map((uid) => runtime.getPod(uid)));
      return records
        .flatMap((record) => record?.containers ?? [])
        .filter(({ state }) => all || state.kind === "running");
    },
  };
}
