// Warnings about ignored, shadowed or deprecated fields of pods and pod templates. They are sent in `Warning` headers,
// which kubectl prints.
import {
  type Container,
  dns1123Label,
  type EphemeralContainer,
  type JsonObject,
  objectAt,
  type PodAffinity,
  type PodTemplateSpec,
  textAt,
} from "@triarch/apimachinery";
import { warnOfIp } from "./network-warnings.ts";
import { overlappingPaths } from "./overlapping-paths.ts";
import { overlappingPorts } from "./overlapping-ports.ts";
import { containersOf } from "./pod-os.ts";
import { type Sparse, sparse } from "./sparse.ts";
import { renamedKeys, renamedText, warnOfClaimSize, warnOfFraction } from "./storage-warnings.ts";

type Template = Sparse<PodTemplateSpec>;
type Spec = NonNullable<Template["spec"]>;
type Annotations = Sparse<Readonly<Record<string, string>>>;

const seccompAnnotation = "seccomp.security.alpha.kubernetes.io/pod";
const containerSeccompAnnotation = "container.seccomp.security.alpha.kubernetes.io/";
const appArmorAnnotation = "container.apparmor.security.beta.kubernetes.io/";
const lostAnnotations = [
  ["scheduler.alpha.kubernetes.io/critical-pod", "v1.16", "priorityClassName"],
  ["security.alpha.kubernetes.io/sysctls", "v1.11", "sysctls"],
  ["security.alpha.kubernetes.io/unsafe-sysctls", "v1.11", "sysctls"],
] as const;
/** Deprecated and removed volume types, each with the path and the message of its warning. */
const retiredVolumes = [
  ["photonPersistentDisk", "photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"],
  ["gitRepo", "gitRepo", "deprecated in v1.11"],
  ["scaleIO", "scaleIO", "deprecated in v1.16, non-functional in v1.22+"],
  ["flocker", "flocker", "deprecated in v1.22, non-functional in v1.25+"],
  ["storageos", "storageOS", "deprecated in v1.22, non-functional in v1.25+"],
  ["quobyte", "quobyte", "deprecated in v1.22, non-functional in v1.25+"],
  ["glusterfs", "glusterfs", "deprecated in v1.25, non-functional in v1.26+"],
  ["cephfs", "cephfs", "deprecated in v1.28, non-functional in v1.31+"],
  ["rbd", "rbd", "deprecated in v1.28, non-functional in v1.31+"],
] as const;
const byteAmounts = ["memory", "ephemeral-storage"] as const;

/** Pod updates get no warnings, because few of them come from users. */
export function podWarnings(object: JsonObject, old?: JsonObject): readonly string[] {
  if (old !== undefined) return [];
  return [...nameWarnings(object, "the Pod's hostname"), ...templateWarnings(object, "")];
}

/** @param use what the name is used in, for the message */
export function nameWarnings(object: JsonObject, use: string): readonly string[] {
  const wrong = dns1123Label(textAt(objectAt(object, "metadata"), "name"));
  if (wrong.length === 0) return [];
  const why = `this is used in ${use}, which can result in surprising behavior; a DNS label is recommended`;
  return [`metadata.name: ${why}: [${wrong.join(" ")}]`];
}

/** @param prefix the prefix of field paths, such as `spec.template.`; empty for a pod */
export function templateWarnings(object: JsonObject, prefix: string): readonly string[] {
  const { metadata, spec = {} } = sparse<PodTemplateSpec>(object);
  const annotations: Annotations = metadata?.annotations ?? {};
  const warnings: string[] = [];
  const at = `${prefix}spec`;
  warnOfNodeLabels(warnings, at, spec);
  for (const [key, since, field] of lostAnnotations) {
    if (annotations[key] === undefined) continue;
    warnings.push(
      `${prefix}metadata.annotations[${key}]: non-functional in ${since}+; use the "${field}" field instead`,
    );
  }
  warnOfVolumes(warnings, at, spec);
  warnings.push(...overlappingPaths(spec.volumes ?? []));
  warnOfRepeated(
    warnings,
    `${at}.hostAliases`,
    "ip",
    (spec.hostAliases ?? []).map(({ ip = "" }) => ip),
  );
  const secrets = (spec.imagePullSecrets ?? []).map(({ name = "" }) => name);
  warnOfRepeated(warnings, `${at}.imagePullSecrets`, "name", secrets);
  secrets.forEach((name, i) => {
    if (name === "") warnings.push(`${at}.imagePullSecrets[${i}].name: invalid empty name ""`);
  });
  for (const name of byteAmounts) warnOfFraction(warnings, `${at}.overhead[${name}]`, spec.overhead?.[name]);
  if (annotations[seccompAnnotation] !== undefined && spec.securityContext?.seccompProfile === undefined) {
    warnings.push(lostSeccomp(prefix, seccompAnnotation));
  }
  const isAnnotated = Object.keys(annotations).length > 0;
  const containers = containersOf(spec as Parameters<typeof containersOf>[0], at);
  for (const [container, path] of containers) {
    warnOfContainer(warnings, path, container);
    if (isAnnotated) warnOfProfiles(warnings, prefix, { container, annotations, spec });
  }
  warnings.push(...overlappingPorts(containers));
  if ((spec.terminationGracePeriodSeconds ?? 0) < 0) {
    warnings.push(
      `${at}.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1`,
    );
  }
  for (const kind of ["podAffinity", "podAntiAffinity"] as const) {
    warnOfAffinity(warnings, `${at}.affinity.${kind}`, spec.affinity?.[kind]);
  }
  (spec.dnsConfig?.nameservers ?? []).forEach((ip, i) => warnOfIp(warnings, `${at}.dnsConfig.nameservers[${i}]`, ip));
  (spec.hostAliases ?? []).forEach(({ ip = "" }, i) => warnOfIp(warnings, `${at}.hostAliases[${i}].ip`, ip));
  return warnings;
}

function warnOfNodeLabels(warnings: string[], at: string, spec: Spec): void {
  for (const key in spec.nodeSelector) {
    const why = renamedText(key);
    if (why !== undefined) warnings.push(`${at}.nodeSelector[${key}]: ${why}`);
  }
  const terms = "DuringSchedulingIgnoredDuringExecution";
  const { nodeAffinity } = spec.affinity ?? {};
  nodeAffinity?.[`required${terms}`]?.nodeSelectorTerms?.forEach(({ matchExpressions = [] }, i) => {
    const path = `${at}.affinity.nodeAffinity.required${terms}.nodeSelectorTerms[${i}].matchExpressions`;
    warnings.push(...renamedKeys(path, matchExpressions));
  });
  nodeAffinity?.[`preferred${terms}`]?.forEach(({ preference }, i) => {
    const path = `${at}.affinity.nodeAffinity.preferred${terms}[${i}].preference.matchExpressions`;
    warnings.push(...renamedKeys(path, preference?.matchExpressions ?? []));
  });
  spec.topologySpreadConstraints?.forEach(({ topologyKey = "", labelSelector }, i) => {
    const path = `${at}.topologySpreadConstraints[${i}]`;
    const why = renamedText(topologyKey);
    if (why !== undefined) warnings.push(`${path}.topologyKey: ${topologyKey} is ${why}`);
    if (labelSelector === undefined) warnings.push(matchesNone(path));
  });
}

function warnOfVolumes(warnings: string[], at: string, { volumes = [] }: Spec): void {
  volumes.forEach((volume, i) => {
    const path = `${at}.volumes[${i}]`;
    for (const [field, shown, text] of retiredVolumes) {
      if (volume[field] !== undefined) warnings.push(`${path}.${shown}: ${text}`);
    }
    const claim = volume.ephemeral?.volumeClaimTemplate?.spec;
    warnOfClaimSize(warnings, `${path}.ephemeral.volumeClaimTemplate.spec`, claim);
  });
}

function warnOfRepeated(warnings: string[], path: string, field: string, values: readonly string[]): void {
  const seen = new Set<string>();
  values.forEach((value, i) => {
    if (seen.has(value)) warnings.push(`${path}[${i}].${field}: duplicate ${field} ${JSON.stringify(value)}`);
    seen.add(value);
  });
}

type AnyContainer = Sparse<Container | EphemeralContainer>;

function warnOfContainer(warnings: string[], path: string, { resources, env = [] }: AnyContainer): void {
  for (const name of byteAmounts) {
    for (const list of ["limits", "requests"] as const) {
      const size = resources?.[list]?.[name];
      if (size !== undefined) warnOfFraction(warnings, `${path}.resources.${list}[${name}]`, size);
    }
  }
  const seen = new Set<string>();
  env.forEach(({ name = "", value = "", valueFrom }, i) => {
    const before = `$(${name})`;
    // A value that references the previous definition does not hide it.
    const extends_ = valueFrom === undefined && value !== before && value.includes(before);
    if (seen.has(name) && !extends_) {
      const text = `hides previous definition of ${JSON.stringify(name)}, which may be dropped when using apply`;
      warnings.push(`${path}.env[${i}]: ${text}`);
    }
    seen.add(name);
  });
}

interface Profiled {
  readonly container: AnyContainer;
  readonly annotations: Annotations;
  readonly spec: Spec;
}

/** Warns about a container's legacy seccomp and AppArmor annotations. */
function warnOfProfiles(warnings: string[], prefix: string, { container, annotations, spec }: Profiled): void {
  const { name = "", securityContext } = container;
  const [seccomp, appArmor] = [`${containerSeccompAnnotation}${name}`, `${appArmorAnnotation}${name}`];
  if (annotations[seccomp] !== undefined && securityContext?.seccompProfile === undefined) {
    warnings.push(lostSeccomp(prefix, seccomp));
  }
  const profile = securityContext?.appArmorProfile ?? spec.securityContext?.appArmorProfile;
  if (prefix !== "" && annotations[appArmor] !== undefined && profile === undefined) {
    const text = 'deprecated since v1.30; use the "appArmorProfile" field instead';
    warnings.push(`${prefix}metadata.annotations[${appArmor}]: ${text}`);
  }
}

const lostSeccomp = (prefix: string, key: string): string =>
  `${prefix}metadata.annotations[${key}]: non-functional in v1.27+; use the "seccompProfile" field instead`;

const matchesNone = (path: string): string => `${path}.labelSelector: a null labelSelector results in matching no pod`;

function warnOfAffinity(warnings: string[], path: string, affinity: Sparse<PodAffinity> | undefined): void {
  const terms = "DuringSchedulingIgnoredDuringExecution";
  affinity?.[`required${terms}`]?.forEach(({ labelSelector }, i) => {
    if (labelSelector === undefined) warnings.push(matchesNone(`${path}.required${terms}[${i}]`));
  });
  affinity?.[`preferred${terms}`]?.forEach(({ podAffinityTerm }, i) => {
    if (podAffinityTerm?.labelSelector !== undefined) return;
    warnings.push(matchesNone(`${path}.preferred${terms}[${i}].podAffinityTerm`));
  });
}
