// The facts about one Kubernetes release from which the generators work. `tools/kubernetes/record` records them.
// They hold no prose: Kubernetes' descriptions of fields and columns are removed as they are read.
import type { ClusterRole, JsonObject, JsonValue, RoleBinding } from "@triarch/apimachinery";

export interface ReleaseFacts extends TypeFacts, ServerFacts {
  /** Such as `1.36.3`. */
  readonly version: string;
}

/** From reflection over the release's Go types. Both tables are keyed by definition name: `io.k8s.api.core.v1.Pod`. */
export interface TypeFacts {
  /** The fields of each struct's JSON form, in the order of their declaration. */
  readonly structs: Readonly<Record<string, readonly GoField[]>>;
  /** The definitions that are compiled into the release, served or not. They have defaults, but no kinds. */
  readonly compiledDefinitions: Definitions;
}

/** From the release's kube-apiserver, with its default feature gates. */
export interface ServerFacts {
  /** The definitions of its OpenAPI v2 document. */
  readonly definitions: Definitions;
  /** Aggregated discovery: the core group, then the others. */
  readonly discovery: readonly DiscoveredGroup[];
  readonly rbacObjects: readonly RbacObject[];
  readonly flowSchemas: readonly NamedSpec[];
  readonly priorityLevels: readonly NamedSpec[];
  /** By `group/resource`. */
  readonly columns: Readonly<Record<string, readonly Column[]>>;
  /** Whether each gate is enabled. */
  readonly featureGates: Readonly<Record<string, boolean>>;
}

export interface GoField {
  /** Its name in JSON. */
  readonly name: string;
  /** As Go prints it, without a leading pointer: `[]v1.Capability`. */
  readonly goType: string;
  readonly pointer: boolean;
  readonly omitEmpty: boolean;
  readonly omitZero: boolean;
  /** Field numbers from the outer message down through inlined ones. Empty if protobuf does not have the field. */
  readonly protoPath: readonly number[];
  /** The Go names of the inlined structs that contain the field. */
  readonly inlined: readonly string[];
}

export type Definitions = Readonly<Record<string, Definition>>;

export interface Definition {
  readonly type?: string;
  readonly format?: string;
  readonly $ref?: string;
  readonly default?: JsonValue;
  readonly items?: Definition;
  readonly additionalProperties?: Definition;
  readonly properties?: Definitions;
  readonly required?: readonly string[];
  readonly "x-kubernetes-list-type"?: string;
  readonly "x-kubernetes-list-map-keys"?: readonly string[];
  readonly "x-kubernetes-map-type"?: string;
  readonly "x-kubernetes-patch-strategy"?: string;
  readonly "x-kubernetes-patch-merge-key"?: string;
  readonly "x-kubernetes-group-version-kind"?: readonly GroupVersionKind[];
}

export interface GroupVersionKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

export interface DiscoveredGroup {
  readonly metadata: { readonly name?: string };
  readonly versions: readonly { readonly version: string; readonly resources: readonly DiscoveredResource[] }[];
}

export interface DiscoveredResource {
  readonly resource: string;
  readonly responseKind: GroupVersionKind;
  readonly scope: string;
  readonly singularResource: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly subresources?: readonly {
    readonly subresource: string;
    readonly responseKind: GroupVersionKind;
    readonly verbs: readonly string[];
  }[];
}

/** A role or a binding, with or without a namespace. */
export type RbacObject = Omit<ClusterRole, "kind"> &
  Partial<Pick<RoleBinding, "roleRef" | "subjects">> & { readonly kind: string };

export interface NamedSpec {
  readonly name: string;
  readonly spec: JsonObject;
}

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly priority: number;
}
