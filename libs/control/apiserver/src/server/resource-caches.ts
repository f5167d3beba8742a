// The watch caches of an API server, and the order in which they load.
import { decodeStored, findKind, protobufMessage, resources, strategyFor } from "@triarch/api";
import type { Clock } from "@triarch/base";
import { type KmsSeeds, transformerFor } from "@triarch/encryption";
import { type ConvertElsewhere, openResourceStore, type ResourceStore } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { encodeForeign } from "../codec/messages.ts";
import { storedResource } from "../resources/stored-version.ts";
import type { ServeApiOptions } from "./serve-options.ts";

/** The resources that start-up reads. Their caches load before any request is served. */
const firstResources = [
  "nodes",
  "pods",
  "services",
  "namespaces",
  "endpointslices",
  "leases",
  "ipaddresses",
  "roles",
  "clusterroles",
  "rolebindings",
  "clusterrolebindings",
];

/**
 * Resources that can be large, and that authorization and admission do not need cached. Readiness does not wait for
 * their caches, which load after start-up.
 */
const deferredResources = [
  "configmaps",
  "secrets",
  "events",
  "controllerrevisions",
  "replicasets",
  "deployments",
  "statefulsets",
  "daemonsets",
  "jobs",
  "cronjobs",
];

export function openCaches(
  platform: Platform,
  options: ServeApiOptions,
  clock: Clock,
  seeds: KmsSeeds,
  convertElsewhere: ConvertElsewhere,
): ResourceStore {
  return openResourceStore(
    {
      store: options.store,
      clock,
      transformerOf: (resource) =>
        options.transformerOf?.(resource, seeds) ?? transformerFor(options.encryption, resource, seeds),
      decodeForeign: decodeStored,
      convertElsewhere,
      encodeForeign,
      messageOf: (resource, json) => protobufMessage(apiVersionText(resource), resource.kind, json),
      fieldsOf: (resource, object) => {
        const info = resource.custom === undefined ? findKind(apiVersionText(resource), resource.kind) : resource;
        return info === undefined ? {} : strategyFor(info).fieldsForSelector(object);
      },
      onTrouble: (resource, failure) =>
        options.logger.warn({ resource: resource.resource, failure }, "cannot watch a resource in the store"),
      onLoading: ({ resource }, { count, elapsedMs, isDone }) =>
        options.logger.info(
          { resource, objects: count, elapsedMs: Math.round(elapsedMs) },
          isDone ? "loaded watch cache" : "loading watch cache",
        ),
    },
    { platform },
  );
}

/**
 * Loads the caches that start-up reads, and starts those that readiness waits for.
 * @returns a function that starts the deferred caches
 */
export async function startCaches(store: ResourceStore): Promise<() => void> {
  await store.start(resources.filter((info) => firstResources.includes(info.resource)));
  const others = resources.filter(({ verbs }) => verbs.includes("watch")).map(storedResource);
  const required = others.filter(({ resource }) => !deferredResources.includes(resource));
  store.start(required).catch(() => undefined); // rejects only when the server stops
  return store.defer(others.filter(({ resource }) => deferredResources.includes(resource)));
}

function apiVersionText({ group, version }: { readonly group: string; readonly version: string }): string {
  return group === "" ? version : `${group}/${version}`;
}
