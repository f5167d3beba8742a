// The default roles and bindings as API objects: those of Kubernetes, and triarch's own.
import type { ClusterRole, Labels, RoleBinding } from "@triarch/apimachinery";
import kubernetesRoles from "../generated/roles.json" with { type: "json" };
import { parseRoleRef, parseRule, parseSubject, rbacGroup, type RoleTables } from "./role-notation.ts";
import { triarchRoles } from "./triarch-roles.ts";

/** A role or a binding, with or without a namespace. */
export type RbacObject = Omit<ClusterRole, "kind"> &
  Partial<Pick<RoleBinding, "roleRef" | "subjects">> & { readonly kind: string };

/** With the value "false", this annotation excludes an object from reconciliation. */
export const autoUpdateAnnotation = "rbac.authorization.kubernetes.io/autoupdate";
/** The ConfigMap from which aggregated API servers read the CAs to trust. */
export const authenticationConfigMap = { namespace: "kube-system", name: "extension-apiserver-authentication" };

const tables: readonly RoleTables[] = [kubernetesRoles, triarchRoles];

/** Every default role and binding. */
export function defaultRbacObjects(): readonly RbacObject[] {
  const roles = tables.flatMap((table) => Object.entries(table.roles));
  const bindings = tables.flatMap((table) => Object.entries(table.bindings));
  return [
    ...roles.map(([key, { labels, rules, aggregationRule }]) => ({
      ...header("Role", key, labels),
      rules: rules.map(parseRule),
      ...(aggregationRule === undefined ? {} : { aggregationRule }),
    })),
    ...bindings.map(([key, { role, subjects }]) => ({
      ...header("RoleBinding", key),
      ...(subjects.length === 0 ? {} : { subjects: subjects.map(parseSubject) }),
      roleRef: parseRoleRef(role),
    })),
  ];
}

/** The service accounts of the built-in controllers: those that a cluster-wide binding or a controller's binding names. */
export function controllerUsers(): readonly string[] {
  return tables
    .flatMap((table) => Object.entries(table.bindings))
    .filter(([key]) => !key.includes("/") || key.includes("/system:controller:"))
    .flatMap(([, { subjects }]) => subjects.map(parseSubject))
    .filter(({ kind }) => kind === "ServiceAccount")
    .map(({ namespace, name }) => `system:serviceaccount:${namespace}:${name}`);
}

/** @param key `name`, or `namespace/name` */
function header(kind: "Role" | "RoleBinding", key: string, labels: Labels = {}): RbacObject {
  const [name = "", namespace] = key.split("/").reverse();
  return {
    kind: namespace === undefined ? `Cluster${kind}` : kind,
    apiVersion: `${rbacGroup}/v1`,
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      labels: { "kubernetes.io/bootstrapping": "rbac-defaults", ...labels },
      annotations: { [autoUpdateAnnotation]: "true" },
    },
  };
}
