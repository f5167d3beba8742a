// Resolves a Service port to a ready endpoint, for proxies, webhooks and aggregated APIs.
import { lookup } from "node:dns/promises";
import { findResource } from "@triarch/api";
import {
  isObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  serviceUnavailable,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { assertDefined, connectionFailureText, type Rng } from "@triarch/base";
import { withStatusErrors } from "../request/failures.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { isPortText, isProxyableAddress, type NamedTarget } from "./proxy-target.ts";
import type { Dispatcher } from "undici";
import type { UpstreamTls } from "./upstream-upgrade.ts";

export interface Endpoint {
  readonly address: string;
  /** If undefined, the scheme's default port. */
  readonly port: number | undefined;
}

export interface ServiceParts {
  readonly store: ResourceStore;
  readonly rng: Rng;
  readonly namespace: string;
}

/** The Service of a webhook or an APIService. */
export interface BackendReference {
  readonly name: string;
  readonly port: number;
  /** Whether the backend must present a trusted certificate for the Service's name. */
  readonly isVerified: boolean;
}

/**
 * Like `resolveService`, but follows an ExternalName. The Service proxy must not, because tenants choose its target.
 *
 * A user who can edit the Service chooses the host. Certificate verification keeps requests from reaching an unrelated
 * server; without it, the name must not lead to the server's loopback or link-local addresses.
 *
 * @throws StatusError 503
 */
export async function resolveBackend(
  parts: ServiceParts,
  service: JsonObject,
  { name, port, isVerified }: BackendReference,
): Promise<Endpoint> {
  const spec = objectAt(service, "spec");
  if (textAt(spec, "type") !== "ExternalName") {
    return resolveService(parts, service, { scheme: "https", name, port: String(port) });
  }
  const host = textAt(spec, "externalName");
  if (isVerified) return { address: host, port };
  const subject = `external name "${host}" of service "${name}"`;
  const addresses = await lookup(host, { all: true, order: "ipv4first" }).catch((error: unknown) => {
    throw new StatusError(serviceUnavailable(`cannot resolve ${subject}: ${connectionFailureText(error)}`));
  });
  const allowed = addresses.find(({ address }) => isProxyableAddress(address));
  if (allowed !== undefined) return { address: allowed.address, port };
  const remedy = "set caBundle instead of insecureSkipTLSVerify";
  throw new StatusError(serviceUnavailable(`${subject} is a loopback or link-local address; ${remedy}`));
}

/** Picks a random ready endpoint. @throws StatusError 503 */
export async function resolveService(
  parts: ServiceParts,
  service: JsonObject,
  { name, port }: NamedTarget,
): Promise<Endpoint> {
  const ports = listAt(objectAt(service, "spec") ?? {}, "ports").filter(isObject);
  let portName = port;
  if (isPortText(port)) {
    const found = ports.find((candidate) => numberAt(candidate, "port") === Number(port));
    if (found === undefined) {
      throw new StatusError(serviceUnavailable(`no service port ${port} found for service "${name}"`));
    }
    portName = textAt(found, "name");
  } else if (port === "" && ports.length === 1) portName = textAt(ports[0], "name");
  const places = (await endpointSlicesOf(parts.store, parts.namespace, name)).flatMap((slice) =>
    readyEndpoints(slice, portName),
  );
  const chosen = places[parts.rng.int(Math.max(1, places.length))];
  if (chosen === undefined) throw new StatusError(serviceUnavailable(`no endpoints available for service "${name}"`));
  return chosen;
}

export const sliceServiceLabel = "kubernetes.io/service-name";

export async function endpointSlicesOf(
  store: ResourceStore,
  namespace: string,
  service: string,
): Promise<readonly JsonObject[]> {
  const slices = findResource("discovery.k8s.io", "v1", "endpointslices");
  const labelSelector = {
    matches: (labels: Readonly<Record<string, string>>) => labels[sliceServiceLabel] === service,
  };
  const { items } = await withStatusErrors(
    { resource: assertDefined(slices, "endpointslices are not served"), name: "" },
    () => store.list(assertDefined(slices, "checked"), { namespace, labelSelector, resourceVersion: "0" }),
  );
  return items.map((item) => item.object());
}

function readyEndpoints(slice: JsonObject, portName: string): readonly Endpoint[] {
  const port = listAt(slice, "ports")
    .filter(isObject)
    .find((candidate) => textAt(candidate, "name") === portName);
  if (port === undefined) return [];
  return listAt(slice, "endpoints")
    .filter(isObject)
    .filter((endpoint) => objectAt(endpoint, "conditions")?.["ready"] !== false)
    .flatMap((endpoint) => listAt(endpoint, "addresses"))
    .filter((address) => typeof address === "string")
    .map((address) => ({ address, port: numberAt(port, "port") }));
}

export interface Upstream {
  /** `http://10.244.1.5:8080`. */
  readonly origin: string;
  readonly dispatcher: Dispatcher;
  readonly tls: UpstreamTls;
}
