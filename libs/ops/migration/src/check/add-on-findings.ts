// The old distribution's own components, and the objects that only they act on.
import { cloudTaintKey, type Node, typed } from "@triarch/apimachinery";
import { hasCloudMachine } from "../move/adaptations.ts";
import { type Component, components } from "../move/components.ts";
import { type SourceObject } from "../source-object.ts";
import { cannotRun, needsChange, type Remark, replaced, unchanged } from "./findings.ts";
import { type Inventory, typeOf } from "./inventory.ts";
import { isWorkload } from "./workloads.ts";

const controlPlanePod = /^(etcd|kube-apiserver|kube-controller-manager|kube-scheduler)-/;

/** For an object that the restore removes. The restore itself lists the accounts and roles that go with a workload. */
export function removalRemarks(source: SourceObject, inventory: Inventory): Remark[] {
  const component = inventory.componentOf(source);
  if (component === undefined || !(isWorkload(source) || typeOf(source) === "Plan.upgrade.cattle.io")) return [];
  if (component !== "static pods") return [replacedBy(component)];
  if (source.namespace === "kube-system" && controlPlanePod.test(source.name)) return [replacedBy("control plane")];
  const remedy =
    "copy its manifest into a new folder on its host, and name that in `kubelet-arg: [pod-manifest-path=FOLDER]`";
  const alternative = source.name.startsWith("kube-vip-") ? ", or use the setting `virtual-ip` instead" : "";
  return [needsChange(`a static pod is not moved; ${remedy}${alternative}`)];
}

function replacedBy(component: Component): Remark {
  return replaced(`${component}: ${components[component]}`);
}

/** For an object that stays. */
export function addOnRemarks(source: SourceObject): Remark[] {
  switch (typeOf(source)) {
    case "HelmChart.helm.cattle.io":
      return [replacedBy("helm-controller")];
    case "HelmChartConfig.helm.cattle.io":
      return [replaced("its values stay in the release; change them with `helm upgrade --reuse-values`")];
    case "Addon.k3s.cattle.io":
      return [replaced("its objects stay, and the setting `manifests-dir` keeps a copy of its manifest applied")];
    case "Node":
      return nodeRemarks(source);
    default:
      return [];
  }
}

function nodeRemarks(node: SourceObject): Remark[] {
  if (typed<Node>(node.object).status?.nodeInfo?.operatingSystem === "windows")
    return [cannotRun("the kubelet runs only on Linux")];
  const remedy = `give its host \`--provider-id\`, or taint it with ${cloudTaintKey}=true:NoSchedule once that host runs`;
  return hasCloudMachine(node) ? [unchanged(`it loses the old machine's providerID; in a cloud, ${remedy}`)] : [];
}
