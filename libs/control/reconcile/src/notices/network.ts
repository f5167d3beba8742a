// Parts of Services, Endpoints and Ingresses that carry no traffic or have no effect.
import {
  assignmentOf,
  type Endpoints,
  type Ingress,
  ingressClassOf,
  lacksSourceRange,
  type Service,
} from "@triarch/apimachinery";
import { mirroredPerSubsetMax } from "../endpoint-slice-mirror.ts";
import { ingressAnnotationNotices } from "./ingress-annotations.ts";
import { patienceMs, type Notice, type Surroundings } from "./notice.ts";

const topologyAnnotations = ["service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints"];
const afterMs = patienceMs.apply;

/** The annotations that take effect in Kubernetes, and not here. */
export function* ignoredAnnotationNotices({ metadata = {}, spec = {} }: Service): Generator<Notice> {
  const { annotations = {} } = metadata;
  const topology = topologyAnnotations.find((key) => annotations[key]?.toLowerCase() === "auto");
  if (topology !== undefined && spec.trafficDistribution === undefined) {
    const message = `The annotation ${topology} has no effect: set spec.trafficDistribution to PreferSameZone`;
    yield { reason: "TopologyAwareHintsDisabled", message, afterMs };
  }
}

export function* serviceNotices(service: Service, cluster: Surroundings): Generator<Notice> {
  const { metadata: { namespace, name } = {}, spec = {} } = service;
  yield* ignoredAnnotationNotices(service);
  const family = spec.ipFamilies?.find((family) => lacksSourceRange(service, family));
  if (family !== undefined) {
    const clients = assignmentOf(service) === undefined ? "any" : "no";
    const message = `The source ranges have no ${family} range, so ${clients} ${family} client may connect: add one to spec.loadBalancerSourceRanges`;
    yield { reason: "SourceRangesIgnored", message, afterMs };
  }
  const named = (spec.ports ?? []).filter(({ targetPort }) => typeof targetPort === "string");
  if (named.length === 0 || spec.selector === undefined) return;
  const slices = cluster.slicesOf(`${namespace}/${name}`).filter(({ endpoints }) => (endpoints ?? []).length > 0);
  const served = new Set(slices.flatMap(({ ports }) => ports ?? []).map((port) => port.name ?? ""));
  const missing = named.find((port) => !served.has(port.name ?? ""));
  if (slices.length === 0 || missing === undefined) return;
  const message = `No selected pod has a ${missing.protocol} port named ${missing.targetPort}: name the container's port, or give targetPort a number`;
  yield { reason: "TargetPortNotFound", message, afterMs };
}

export function* endpointsNotices({ subsets = [] }: Endpoints): Generator<Notice> {
  const sizes = subsets.map(
    ({ addresses = [], notReadyAddresses = [] }) => addresses.length + notReadyAddresses.length,
  );
  if (sizes.every((size) => size <= mirroredPerSubsetMax)) return;
  const message = `Only the first ${mirroredPerSubsetMax} addresses of a subset get traffic: write EndpointSlices instead`;
  yield { reason: "TooManyAddressesToMirror", message, afterMs };
}

/** An Ingress of which only the metadata is known always gets a notice. */
export function* ingressNotices(ingress: Ingress, cluster: Surroundings): Generator<Notice> {
  yield* ingressAnnotationNotices(ingress, cluster);
  const { spec, status } = ingress;
  const classes = cluster.ingressClasses();
  const name = ingressClassOf(ingress);
  if (name !== undefined && classes.includes(name)) return;
  // Some controllers serve an Ingress without a class. One that was uninstalled leaves its address behind.
  if (spec?.ingressClassName === undefined && (status?.loadBalancer?.ingress ?? []).length > 0) return;
  const cause =
    name === undefined
      ? "The Ingress names no class, and no controller has reported an address"
      : `The IngressClass ${name} does not exist`;
  const remedy =
    classes.length === 0
      ? "install an Ingress controller, as with `triarch config set ingress traefik`"
      : `set spec.ingressClassName to ${classes.join(" or ")}`;
  yield { reason: "NoIngressClass", message: `${cause}: ${remedy}`, afterMs };
}
