// The parts of a pod that decide its placement, compiled once and shared by all pods in which they are equal.
import {
  addTo,
  type Amounts,
  amounts,
  type Container,
  labelSelectorMatcher,
  type Labels,
  type Pod,
  type PodAffinityTerm,
  podRequests,
  type PodSpec,
} from "@triarch/apimachinery";

/** What scoring assumes for a container that requests no CPU or memory. */
const scoringFloor = { cpu: 100, memory: 200 * 1024 * 1024 };

export interface HostPort {
  /** Empty for all addresses. */
  readonly ip: string;
  readonly port: number;
  readonly protocol: string;
}

/** A compiled pod affinity or anti-affinity term. */
export interface AffinityTerm {
  /** Equal for terms that mean the same. */
  readonly key: string;
  readonly kind: "affinity" | "antiAffinity" | "preferred";
  /** Of a preferred term; negative for anti-affinity. */
  readonly weight: number;
  readonly topologyKey: string;
  /** The number of requirements that one match may test. */
  readonly size: number;
  readonly matches: (shape: PodShape, namespaceLabels: ReadonlyMap<string, Labels>) => boolean;
}

export interface PodShape {
  readonly key: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly terminating: boolean;
  readonly priority: number;
  readonly spec: Pick<
    PodSpec,
    "affinity" | "nodeSelector" | "tolerations" | "topologySpreadConstraints" | "preemptionPolicy"
  >;
  readonly requests: Amounts;
  /** `requests` with a floor for containers that request no CPU or memory. */
  readonly scoringRequests: Amounts;
  readonly hostPorts: readonly HostPort[];
  readonly images: readonly string[];
  readonly terms: readonly AffinityTerm[];
}

/** Equal for two pods only if `compileShape` gives the same result for both. */
export function shapeKey(pod: Pod): string {
  const { metadata, spec } = pod;
  const relevant = ({ image, resources, ports, restartPolicy }: Container) => [
    image,
    resources?.requests,
    ports,
    restartPolicy,
  ];
  return JSON.stringify([
    metadata?.namespace,
    metadata?.labels,
    metadata?.deletionTimestamp !== undefined,
    spec?.priority,
    spec?.preemptionPolicy,
    spec?.affinity,
    spec?.nodeSelector,
    spec?.tolerations,
    spec?.topologySpreadConstraints,
    spec?.overhead,
    spec?.resources?.requests,
    spec?.containers.map(relevant),
    spec?.initContainers?.map(relevant),
    volumeImages(pod),
  ]);
}

/** Parses the pod's quantities and selectors. */
export function compileShape(pod: Pod, key: string): PodShape {
  const { containers = [], initContainers = [] } = pod.spec ?? {};
  const sidecars = initContainers.filter((container) => container.restartPolicy === "Always");
  return {
    key,
    namespace: pod.metadata?.namespace ?? "",
    labels: pod.metadata?.labels ?? {},
    terminating: pod.metadata?.deletionTimestamp !== undefined,
    priority: pod.spec?.priority ?? 0,
    spec: pod.spec ?? {},
    requests: withPodLevelRequests(pod, podRequests(pod)),
    scoringRequests: withPodLevelRequests(pod, podRequests(pod, scoringFloor)),
    hostPorts: [...containers, ...sidecars].flatMap(hostPortsOf),
    images: [...[...containers, ...initContainers].map(({ image }) => image ?? ""), ...volumeImages(pod)].map(
      normalizedImage,
    ),
    terms: termsOf(pod),
  };
}

function volumeImages({ spec }: Pod): string[] {
  return (spec?.volumes ?? []).flatMap(({ image }) => image?.reference ?? []);
}

/** Adds `:latest` to an image name without a tag, as node status lists it. */
export function normalizedImage(image: string): string {
  return image.lastIndexOf(":") <= image.lastIndexOf("/") ? `${image}:latest` : image;
}

/** A request in `spec.resources` replaces the containers' total for that resource. */
function withPodLevelRequests(pod: Pod, total: Amounts): Amounts {
  const podLevel = new Map(amounts(pod.spec?.resources?.requests));
  addTo(podLevel, new Map([...amounts(pod.spec?.overhead)].filter(([name]) => podLevel.has(name))));
  return new Map([...total, ...podLevel]);
}

function hostPortsOf(container: Container): HostPort[] {
  return (container.ports ?? []).flatMap(({ hostIP = "", hostPort = 0, protocol = "TCP" }) =>
    hostPort > 0 ? [{ ip: hostIP === "0.0.0.0" ? "" : hostIP, port: hostPort, protocol }] : [],
  );
}

function termsOf(pod: Pod): AffinityTerm[] {
  const namespace = pod.metadata?.namespace ?? "";
  const { podAffinity, podAntiAffinity } = pod.spec?.affinity ?? {};
  const compile = (rules: typeof podAffinity, kind: AffinityTerm["kind"], sign: number): AffinityTerm[] => [
    ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []).map((term) =>
      compileTerm(namespace, term, kind, 0),
    ),
    ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ podAffinityTerm, weight }) =>
      compileTerm(namespace, podAffinityTerm, "preferred", sign * weight),
    ),
  ];
  return [...compile(podAffinity, "affinity", 1), ...compile(podAntiAffinity, "antiAffinity", -1)];
}

function compileTerm(
  ownNamespace: string,
  term: PodAffinityTerm,
  kind: AffinityTerm["kind"],
  weight: number,
): AffinityTerm {
  const selector = labelSelectorMatcher(term.labelSelector);
  const namespaceSelector = labelSelectorMatcher(term.namespaceSelector);
  const listed = term.namespaces ?? [];
  const namespaces = listed.length === 0 && term.namespaceSelector === undefined ? [ownNamespace] : listed;
  return {
    key: JSON.stringify([kind, weight, namespaces, term]),
    kind,
    weight,
    topologyKey: term.topologyKey,
    size: 1 + selector.requirements.length + namespaceSelector.requirements.length + namespaces.length / 8,
    matches: ({ namespace, labels }, namespaceLabels) =>
      selector.matches(labels) &&
      (namespaces.includes(namespace) || namespaceSelector.matches(namespaceLabels.get(namespace))),
  };
}
