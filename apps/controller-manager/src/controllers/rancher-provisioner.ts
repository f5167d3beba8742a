// Finds an installation of Rancher's local-path-provisioner, whose claims ours must leave alone.
import type { ClusterRoleBinding, Container, Deployment } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { rancherProvisioner } from "@triarch/reconcile";

export const bindingRef = {
  group: "rbac.authorization.k8s.io",
  version: "v1",
  resource: "clusterrolebindings",
  kind: "ClusterRoleBinding",
  namespaced: false,
};

/**
 * It counts without a running pod too, so that an outage does not put volumes on another disk. It must have a
 * ClusterRoleBinding, as the real one needs, so that a tenant cannot hold up claims with a Deployment that looks like it.
 */
export async function findRancherProvisioner(
  client: KubeClient,
  deployments: readonly Deployment[],
): Promise<Deployment | undefined> {
  const candidates = deployments.filter(({ spec }) => spec?.template.spec?.containers.some(servesRancherClasses));
  if (candidates.length === 0) return undefined;
  const { items } = await client.list<ClusterRoleBinding>(bindingRef);
  const accounts = items.flatMap(({ subjects = [] }) => subjects).filter(({ kind }) => kind === "ServiceAccount");
  return candidates.find(({ metadata, spec }) => {
    const account = spec?.template.spec?.serviceAccountName || "default";
    return accounts.some(({ namespace, name }) => namespace === metadata?.namespace && name === account);
  });
}

/** Its Helm chart gives it another provisioner name. */
function servesRancherClasses({ image = "", command = [], args = [], env = [] }: Container): boolean {
  if (![image, command[0] ?? ""].some((word) => word.includes("local-path-provisioner"))) return false;
  const [, fromFlag] = /-provisioner-name[= ](\S+)/.exec([...command, ...args].join(" ")) ?? [];
  const served = fromFlag ?? env.find(({ name }) => name === "PROVISIONER_NAME")?.value;
  return served === undefined || served === rancherProvisioner;
}
