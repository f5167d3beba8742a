// From a request until the controllers have done what it asks for.
import * as objects from "./objects.ts";
import type { ApiSide, Operation } from "./operation.ts";
import { createDefinition, createMany, createNamespace, namespace, pathOf, scratch } from "./population.ts";

const metadataOnly = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
const [added, deleted] = ['"type":"ADDED"', '"type":"DELETED"'];

/** Watches `path`, and times `cause` until the watch has had `count` events of that type. */
async function untilEvents(
  { api }: ApiSide,
  { path, type, count }: { readonly path: string; readonly type: string; readonly count: number },
  cause: () => Promise<unknown>,
): Promise<() => Promise<unknown>> {
  const opened = await api.watch({ path: `${path}&watch=true`, accept: metadataOnly });
  return async () => {
    using watch = opened;
    await Promise.all([cause(), watch.sees(type, count)]);
  };
}

export const controllerOperations: readonly Operation<ApiSide>[] = [
  {
    name: "a Deployment gets its pods",
    prepare: (side, number) => {
      const [name, count] = [`scaled-${number}`, 10 * side.scale];
      const body = objects.deployment(name, { replicas: count });
      const events = { path: `${pathOf("pods", scratch)}?labelSelector=app%3D${name}`, type: added, count };
      return untilEvents(side, events, () =>
        side.api.send({ method: "POST", path: pathOf("deployments", scratch), body }),
      );
    },
  },
  {
    name: "a Service gets its endpoints",
    prepare: (side, number) => {
      const body = objects.service(`late-${number}`, "app-1");
      const path = `${pathOf("endpointslices")}?labelSelector=kubernetes.io/service-name%3Dlate-${number}`;
      return untilEvents(side, { path, type: added, count: 1 }, () =>
        side.api.send({ method: "POST", path: pathOf("services", namespace), body }),
      );
    },
  },
  {
    name: "dependents are collected",
    prepare: async (side, number) => {
      const [path, name, count] = [pathOf("configmaps", scratch), `owner-${number}`, 30 * side.scale];
      const owner = await side.api.send({ method: "POST", path, body: objects.configMap(name, "x") });
      const { uid } = owner.json<{ metadata: { uid: string } }>().metadata;
      const metadata = {
        labels: { owner: name },
        ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name, uid }],
      };
      await createMany(side.api, path, count, (index) => objects.configMap(`${name}-${index}`, "x", metadata));
      return untilEvents(side, { path: `${path}?labelSelector=owner%3D${name}`, type: deleted, count }, () =>
        side.api.send({ method: "DELETE", path: `${path}/${name}` }),
      );
    },
  },
  {
    name: "a namespace is deleted with its content",
    prepare: async (side, number) => {
      const name = `tenant-${number}`;
      await createNamespace(side.api, name);
      await createMany(side.api, pathOf("configmaps", name), 20 * side.scale, (at) => objects.configMap(`c${at}`, "x"));
      await createMany(side.api, pathOf("pods", name), 10 * side.scale, (at) => objects.pod(`p${at}`, "tenant"));
      const events = { path: `/api/v1/namespaces?fieldSelector=metadata.name%3D${name}`, type: deleted, count: 1 };
      return untilEvents(side, events, () => side.api.send({ method: "DELETE", path: `/api/v1/namespaces/${name}` }));
    },
  },
  {
    name: "a new CRD is served",
    prepare:
      ({ api, scale }, number) =>
      () =>
        createDefinition(api, `Late${number}x`, 2 * scale),
  },
];
