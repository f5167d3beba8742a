// Resolves the upstream of a pod, service or node proxy request.
import {
  badRequest,
  isObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { Agent } from "undici";
import type { Api, ResourceCall } from "./api.ts";
import { withStatusErrors } from "../request/failures.ts";
import { kubeletPort, nodeAddress } from "../kubelet/kubelet-access.ts";
import { kubeletsOf, nodeNamed } from "./pod-on-node.ts";
import { hostOf, isPortText, isProxyableAddress, type NamedTarget, parseTarget } from "../tunnel/proxy-target.ts";
import { type Endpoint, resolveService, type Upstream } from "../tunnel/service-resolver.ts";

const connectTimeoutMs = 10_000;
/** How long to wait for the response headers. */
const headersTimeoutMs = 5 * 60_000;
/** Further requests to the same address are queued. */
const connectionsPerAddressMax = 128;

/** The agent for pods and services. Their certificates are usually self-signed, so they are not verified. */
export function proxyAgent(): Agent {
  return new Agent({
    connections: connectionsPerAddressMax,
    headersTimeout: headersTimeoutMs,
    bodyTimeout: 0,
    connect: { timeout: connectTimeoutMs, rejectUnauthorized: false },
  });
}

/** @throws StatusError 400 | 404 | 503 */
export async function findUpstream(call: ResourceCall): Promise<Upstream> {
  const { api, info, resource } = call;
  const kind = resource.kind.toLowerCase();
  const target = parseTarget(info.name);
  if (target === undefined) throw new StatusError(badRequest(`invalid ${kind} request ${JSON.stringify(info.name)}`));
  if (kind === "node") return nodeUpstream(api, target);
  const key = { namespace: info.namespace, name: target.name };
  const found = await withStatusErrors({ resource, name: target.name }, () => api.registry.store.get(resource, key));
  const place =
    kind === "pod"
      ? podEndpoint(found.object(), target)
      : await resolveService({ ...api.registry, namespace: info.namespace }, found.object(), target);
  return direct(api, target, place);
}

function direct({ proxyDispatcher }: Api, { scheme }: NamedTarget, { address, port }: Endpoint): Upstream {
  if (!isProxyableAddress(address)) throw new StatusError(badRequest("address not allowed"));
  const host = hostOf(address, port ?? (scheme === "https" ? 443 : 80));
  const tls = { rejectUnauthorized: false };
  return { origin: `${scheme === "https" ? "https" : "http"}://${host}`, dispatcher: proxyDispatcher, tls };
}

async function nodeUpstream(api: Api, target: NamedTarget): Promise<Upstream> {
  const node = await nodeNamed(api, target.name);
  if (target.port === "" || target.port === String(kubeletPort(node))) {
    const kubelets = kubeletsOf(api);
    return { origin: kubelets.urlOf(node), dispatcher: kubelets.dispatcher, tls: kubelets.tls };
  }
  if (!isPortText(target.port))
    throw new StatusError(badRequest(`${JSON.stringify(target.port)} is no port of a node`));
  return direct(api, target, { address: nodeAddress(node), port: Number(target.port) });
}

/** The port is a number, the name of a container port, or by default the first declared container port. */
function podEndpoint(pod: JsonObject, { port }: NamedTarget): Endpoint {
  const address = textAt(objectAt(pod, "status"), "podIP");
  if (isPortText(port)) return { address, port: Number(port) };
  const ports = listAt(objectAt(pod, "spec") ?? {}, "containers")
    .filter(isObject)
    .flatMap((container) => listAt(container, "ports").filter(isObject));
  const found = port === "" ? ports[0] : ports.find((candidate) => textAt(candidate, "name") === port);
  if (found === undefined && port !== "") throw new StatusError(badRequest(`no container has a port named "${port}"`));
  return { address, port: found === undefined ? undefined : numberAt(found, "containerPort") };
}
