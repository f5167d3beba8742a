// The types and message helpers that all Pod Security Standards checks share.
import type { Container, EphemeralContainer, JsonObject, PodSpec, SecurityContext } from "@triarch/apimachinery";
import type { Level } from "./namespace-policy.ts";

export type AnyContainer = Container | EphemeralContainer;

/** The pod or pod template being checked. */
export interface Subject {
  readonly annotations: JsonObject;
  readonly spec: PodSpec;
  /** Init, regular and ephemeral containers. */
  readonly containers: readonly AnyContainer[];
}

export interface Violation {
  /** A short name for the violation. Warnings about many pods show only this. */
  readonly reason: string;
  /** The offending containers and values. */
  readonly detail: string;
}

/** One version of a check. Versions of a check share an id and cover disjoint Kubernetes versions. */
export interface Check {
  readonly id: string;
  readonly level: Exclude<Level, "privileged">;
  /** The first and last minor version of Kubernetes 1 in which it applies. */
  readonly since: number;
  readonly until?: number;
  /** The id of a baseline check that is skipped when this one applies. */
  readonly replaces?: string;
  readonly evaluate: (subject: Subject) => Violation | undefined;
}

export function subjectOf(spec: PodSpec, annotations: JsonObject): Subject {
  const { initContainers = [], containers = [], ephemeralContainers = [] } = spec;
  return { annotations, spec, containers: [...initContainers, ...containers, ...ephemeralContainers] };
}

export function namesWhere(
  subject: Subject,
  isBad: (security: Partial<SecurityContext>, container: AnyContainer) => boolean,
): readonly string[] {
  return subject.containers
    .filter((container) => isBad(container.securityContext ?? {}, container))
    .map(({ name }) => name);
}

/** `"a", "b"` */
export function quoted(items: readonly string[]): string {
  return items.map((item) => JSON.stringify(item)).join(", ");
}

/** Sorts, deduplicates and quotes the items. */
export function quotedSet(items: Iterable<string>): string {
  return quoted([...new Set(items)].sort());
}

export function plural(count: number, singular: string, many = `${singular}s`): string {
  return count === 1 ? singular : many;
}

/** `container "a"`, `containers "a", "b"` */
export function containersText(names: readonly string[]): string {
  return `${plural(names.length, "container")} ${quoted(names)}`;
}

/** Names where a field is set: `pod`, `container "a"`, both joined by `and`, or the empty string. */
export function settersText(byPod: boolean, names: readonly string[]): string {
  return [...(byPod ? ["pod"] : []), ...(names.length === 0 ? [] : [containersText(names)])].join(" and ");
}

/** Since 1.35, a pod in its own user namespace is exempt from checks on root privileges that cannot affect the host. */
export function hasOwnUsers({ spec }: Subject): boolean {
  return spec.hostUsers === false;
}
