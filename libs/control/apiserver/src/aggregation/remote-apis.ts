// The group versions that aggregated API servers serve. An APIService names the Service behind each.
import { findResource, type RemoteVersion, resources } from "@triarch/api";
import { isObject, type JsonObject, listAt, numberAt, objectAt, textAt } from "@triarch/apimachinery";
import { assertDefined, type Rng, type Timers } from "@triarch/base";
import { Agent } from "undici";
import { isReadable, type ResourceStore } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { Agents } from "../tunnel/agents.ts";
import { hostOf } from "../tunnel/proxy-target.ts";
import type { Upstream } from "../tunnel/service-resolver.ts";
import { resolveBackend } from "../tunnel/service-resolver.ts";
import type { FrontProxyCredentials } from "./front-proxy.ts";
import { RemoteDiscovery } from "./remote-discovery.ts";

export interface RemoteApi {
  /** The name of the APIService. */
  readonly name: string;
  readonly group: string;
  readonly version: string;
  readonly service: { readonly namespace: string; readonly name: string; readonly port: number };
  /** PEM. If empty, Node's default CAs are used. */
  readonly caPem: string;
  readonly isVerified: boolean;
  /** The `Available` condition in its status. */
  readonly isAvailable: boolean;
  readonly groupPriority: number;
  readonly versionPriority: number;
}

export interface RemoteUpstream extends Upstream {
  /** The host name that the server's certificate must match. */
  readonly host: string;
}

export interface RemoteApis {
  /** The cached discovery results. */
  readonly discovery: RemoteDiscovery;
  /** Reads from the cache. Built-in groups are never remote. */
  find(group: string, version: string): Promise<RemoteApi | undefined>;
  /** For discovery. */
  versions(): Promise<readonly RemoteVersion[]>;
  /** Picks a random endpoint. @throws StatusError 503 */
  upstream(api: RemoteApi): Promise<RemoteUpstream>;
  close(): Promise<void>;
}

const connectTimeoutMs = 10_000;
/** How long to wait for the response headers. */
const headersTimeoutMs = 5 * 60_000;
/** Further requests to the same address are queued. */
const connectionsPerAddressMax = 128;
const ownGroups: ReadonlySet<string> = new Set(resources.map(({ group }) => group));

export interface RemoteApisOptions {
  readonly store: ResourceStore;
  readonly rng: Rng;
  /** If undefined, aggregated servers do not receive the user's identity, and most reject the request. */
  readonly frontProxy: FrontProxyCredentials | undefined;
  readonly timers: Timers;
}

export function remoteApis(platform: Platform, { store, rng, frontProxy, timers }: RemoteApisOptions): RemoteApis {
  const apiServices = assertDefined(findResource("apiregistration.k8s.io", "v1", "apiservices"), "not served");
  const services = assertDefined(findResource("", "v1", "services"), "not served");
  const tlsOf = ({ caPem, isVerified }: RemoteApi): Upstream["tls"] => ({
    ...(frontProxy === undefined ? {} : { cert: frontProxy.certificatePem, key: frontProxy.keyPem }),
    ...(isVerified ? (caPem === "" ? {} : { ca: caPem, allowPartialTrustChain: true }) : { rejectUnauthorized: false }),
  });
  const agents = new Agents(
    (tls) =>
      new Agent({
        connections: connectionsPerAddressMax,
        headersTimeout: headersTimeoutMs,
        bodyTimeout: 0,
        // Over HTTP/2, undici joins repeated headers, which would merge two groups into one unknown group.
        allowH2: false,
        connect: { ...(JSON.parse(tls) as Upstream["tls"]), timeout: connectTimeoutMs },
      }),
  );
  /** Cached until an APIService changes, because every request for a group that is not built in needs it. */
  let known: { readonly state: number; readonly apis: readonly RemoteApi[] } | undefined;
  const all = async (): Promise<readonly RemoteApi[]> => {
    const state = store.peekedState(apiServices);
    if (known?.state !== state) {
      const { items } = await store.list(apiServices, { resourceVersion: "0" });
      known = { state, apis: items.filter(isReadable).flatMap((item) => readRemoteApi(item.object()) ?? []) };
      discovery.keepOnly(new Set(known.apis.map(({ name }) => name)));
    }
    return known.apis;
  };
  const upstream: RemoteApis["upstream"] = async (api) => {
    const { namespace, name, port } = api.service;
    const service = store.peek(services, { namespace, name })?.object() ?? {};
    const place = await resolveBackend({ store, rng, namespace }, service, { name, port, isVerified: api.isVerified });
    const tls = tlsOf(api);
    return {
      origin: `https://${hostOf(place.address, place.port ?? port)}`,
      host: `${name}.${namespace}.svc`,
      dispatcher: agents.get(JSON.stringify(tls)),
      tls,
    };
  };
  const discovery = new RemoteDiscovery(platform, { upstream, timers });
  return {
    discovery,
    upstream,
    find: async (group, version) =>
      ownGroups.has(group) ? undefined : (await all()).find((api) => api.group === group && api.version === version),
    versions: async () =>
      (await all()).map((api) => {
        const found = discovery.known(api.name);
        const { group, version, groupPriority, versionPriority } = api;
        const isCurrent = found !== undefined && found.problem === undefined;
        return { group, version, groupPriority, versionPriority, resources: found?.resources ?? [], isCurrent };
      }),
    close: () => {
      discovery.close();
      return agents.close();
    },
  };
}

/** @returns undefined for a locally served API */
export function readRemoteApi(apiService: JsonObject): RemoteApi | undefined {
  const spec = objectAt(apiService, "spec") ?? {};
  const service = objectAt(spec, "service");
  const [group, version] = [textAt(spec, "group"), textAt(spec, "version")];
  if (service === undefined || ownGroups.has(group)) return undefined;
  const conditions = listAt(objectAt(apiService, "status") ?? {}, "conditions").filter(isObject);
  return {
    name: textAt(objectAt(apiService, "metadata"), "name"),
    group,
    version,
    service: {
      namespace: textAt(service, "namespace"),
      name: textAt(service, "name"),
      port: numberAt(service, "port") ?? 443,
    },
    caPem: Buffer.from(textAt(spec, "caBundle"), "base64").toString(),
    isVerified: spec["insecureSkipTLSVerify"] !== true,
    isAvailable: conditions.some((condition) => condition["type"] === "Available" && condition["status"] === "True"),
    groupPriority: numberAt(spec, "groupPriorityMinimum") ?? 0,
    versionPriority: numberAt(spec, "versionPriority") ?? 0,
  };
}
