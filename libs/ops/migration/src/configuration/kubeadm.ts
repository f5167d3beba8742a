// kubeadm's configuration, v1beta3 or v1beta4, with those of its kubelet and its kube-proxy.
import {
  componentPorts,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  kubeletFlagFields,
  kubeletRemedies,
  kubeletStatedFields,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import type { SettingName } from "@triarch/plans";
import { componentOutcomes, gatesAdvice, metricsAdvice, type Program, proxyModeAdvice } from "./component-flags.ts";
import { InvalidConfigurationError } from "./k3s-config.ts";
import { defaultOutcomes, defaultRanges } from "./old-behaviour.ts";
import { itemsOf, noEquivalent, note, type Outcome, set, shownKey } from "./outcomes.ts";
import { dnsAddressOutcomes, issuerOutcomes } from "./ranges.ts";

type Translate = (key: string, value: JsonValue, document: JsonObject) => readonly Outcome[];
/** By field path. A field without an entry is searched for fields that have one. */
type Fields = ReadonlyMap<string, Translate>;

const textsOf = (value: JsonValue): string[] =>
  (isList(value) ? value : [value]).map((item) => (typeof item === "object" ? "" : String(item)));
const to =
  (name: SettingName, ...defaults: readonly string[]): Translate =>
  (key, value) =>
    textsOf(value).flatMap((text) => (defaults.includes(text) ? [] : set(key, name, text)));
const noted =
  (reason: string): Translate =>
  (key) => [note(key, reason)];
const lacking =
  (reason: string): Translate =>
  (key) => [noEquivalent(key, reason)];
const unneeded = (paths: string) => paths.split(/\s+/).map((path): [string, Translate] => [path, () => []]);

/** v1beta3 has a map, and v1beta4 a list of names and values. */
const extraArgs =
  (program: Program): Translate =>
  (key, value) => {
    const pairs = isObject(value)
      ? Object.entries(value)
      : [value]
          .flat()
          .filter(isObject)
          .map((item) => [textAt(item, "name"), item["value"]] as const);
    return componentOutcomes(
      key,
      program,
      pairs.map(([name, given]) => `${name}=${textsOf(given ?? "").join()}`),
    );
  };

const endpoint: Translate = (key, value) => [
  set(
    key,
    "tls-san",
    textsOf(value)
      .join()
      .replace(/^\[(.*)\].*$|^([^:]*):\d+$/, "$1$2"),
  ),
  note(key, "point this address to the new servers, or use the setting `virtual-ip`"),
];

const clusterFields: Fields = new Map([
  ["networking.podSubnet", to("cluster-cidr")],
  ["networking.serviceSubnet", to("service-cidr")],
  ["networking.dnsDomain", to("cluster-domain", "cluster.local")],
  ["controlPlaneEndpoint", endpoint],
  ["apiServer.certSANs", to("tls-san")],
  ["apiServer.extraArgs", extraArgs("apiserver")],
  ["controllerManager.extraArgs", extraArgs("controller-manager")],
  ["scheduler.extraArgs", extraArgs("scheduler")],
  ["etcd.local.extraArgs", extraArgs("etcd")],
  ["etcd.external", lacking("the store is always triarch's own")],
  ["certificateValidityPeriod", to("certificate-lifetime", "8760h0m0s")],
  ["dns.disabled", noted("the nodes serve DNS unless a Service of yours has the DNS address")],
  ["proxy.disabled", lacking("each node always runs triarch's kube-proxy")],
  ...unneeded(`apiServer.extraVolumes apiServer.timeoutForControlPlane caCertificateValidityPeriod certificatesDir
    clusterName controllerManager.extraVolumes dns.imageRepository dns.imageTag encryptionAlgorithm etcd.local.dataDir
    etcd.local.imageRepository etcd.local.imageTag etcd.local.peerCertSANs etcd.local.serverCertSANs featureGates
    imageRepository kubernetesVersion scheduler.extraVolumes`),
]);

const taints: Translate = (key, value) =>
  [value]
    .flat()
    .filter(isObject)
    .map((taint) => {
      const suffix = taint["value"] === undefined ? "" : `=${textsOf(taint["value"]).join()}`;
      return set(key, "node-taint", `${textAt(taint, "key")}${suffix}:${textAt(taint, "effect")}`);
    });

/** Of InitConfiguration and JoinConfiguration. `kubeadm config print` writes the address 1.2.3.4. */
const nodeFields: Fields = new Map([
  ...["localAPIEndpoint", "controlPlane.localAPIEndpoint"].flatMap((path): [string, Translate][] => [
    [`${path}.advertiseAddress`, to("advertise-address", "0.0.0.0", "1.2.3.4")],
    [`${path}.bindPort`, to("port", "6443")],
  ]),
  ["nodeRegistration.name", to("name")],
  ["nodeRegistration.taints", taints],
  ["nodeRegistration.kubeletExtraArgs", extraArgs("kubelet")],
  ["nodeRegistration.criSocket", noted("a host uses Docker if it has it; `--runtime cri` selects containerd or CRI-O")],
  ...unneeded(`bootstrapTokens caCertPath certificateKey controlPlane.certificateKey discovery dryRun skipPhases timeouts
    nodeRegistration.ignorePreflightErrors nodeRegistration.imagePullPolicy nodeRegistration.imagePullSerial`),
]);

const proxyFields: Fields = new Map([
  ["nodePortAddresses", (key, value) => [set(key, "nodeport-addresses", textsOf(value).join())]],
  ["mode", (key, value) => (value === "iptables" ? [] : [note(key, proxyModeAdvice)])],
  ["metricsBindAddress", noted(metricsAdvice)],
  ["featureGates", lacking(gatesAdvice)],
  ...unneeded(
    "bindAddress clientConnection clusterCIDR healthzBindAddress hostnameOverride ipvs logging nftables winkernel",
  ),
]);

const staticPodPath: Translate = (key, value) =>
  componentOutcomes(key, "kubelet", [`pod-manifest-path=${textsOf(value).join()}`]).map((outcome) => ({
    ...outcome,
    key,
  }));

/** The kubelet's own table says which flag a field is, and which values need none. */
function kubeletFields(serviceRanges: readonly string[]): Fields {
  const flags = [...kubeletFlagFields].map(([field, [flag, spell]]): [string, Translate] => [
    field,
    (key, value, document) => {
      try {
        const text = spell(value, document);
        return text === undefined ? [] : [set(key, "kubelet-arg", `${flag}=${text}`)];
      } catch (error) {
        return [noEquivalent(key, `its value is invalid. ${(error as Error).message}`)];
      }
    },
  ]);
  const stated = [...kubeletStatedFields].map(([path, allowed]): [string, Translate] => [
    path,
    (key, value) => (allowed.includes(value) ? [] : [noEquivalent(key, `it is always ${allowed.join(" or ")}`)]),
  ]);
  return new Map([
    ...flags,
    ...stated,
    ...[...kubeletRemedies].map(([path, remedy]): [string, Translate] => [path, lacking(remedy)]),
    ["clusterDNS", (key, value) => dnsAddressOutcomes(key, textsOf(value), serviceRanges)],
    ["staticPodPath", staticPodPath],
    // triarch finds systemd-resolved by itself.
    ["resolvConf", to("resolv-conf", "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf")],
    ["port", to("kubelet-port", String(componentPorts.kubelet))],
    ["featureGates", lacking(gatesAdvice)],
    ...unneeded("authentication.x509 cgroupDriver clusterDomain containerRuntimeEndpoint logging serverTLSBootstrap"),
  ]);
}

/** @throws InvalidConfigurationError */
export function kubeadmOutcomes(file: string, documents: readonly unknown[]): Outcome[] {
  const objects = documents
    .map((document) => document as JsonValue)
    .map((document) => (isObject(document) ? document : {}));
  const cluster = objects.find((object) => object["kind"] === "ClusterConfiguration") ?? {};
  const networking = objectAt(cluster, "networking");
  const serviceRange = textAt(networking, "serviceSubnet") || defaultRanges.kubeadm.services;
  const byKind = new Map([
    ["ClusterConfiguration", clusterFields],
    ["InitConfiguration", nodeFields],
    ["JoinConfiguration", nodeFields],
    ["KubeletConfiguration", kubeletFields(itemsOf([serviceRange]))],
    ["KubeProxyConfiguration", proxyFields],
  ]);
  const given = (objects.length === 0 ? [{}] : objects).flatMap((object: JsonObject) => {
    const { apiVersion: _, kind: __, ...rest } = object;
    const kind = textAt(object, "kind");
    if (kind === "ResetConfiguration" || kind === "UpgradeConfiguration") return [];
    const fields = byKind.get(kind);
    if (fields !== undefined) return fieldOutcomes(rest, "", { kind, fields, document: object });
    throw new InvalidConfigurationError(
      `${file}: each document needs one of the kinds ${[...byKind.keys()].join(", ")}; ` +
        "pass the file of `kubeadm init --config`, or read the cluster's ConfigMaps with --kubeconfig",
    );
  });
  return [
    ...defaultOutcomes("kubeadm", { apiServerFlags: new Map(), hasAgent: true }),
    ...issuerOutcomes("networking.dnsDomain", textAt(networking, "dnsDomain")),
    ...given,
  ];
}

function fieldOutcomes(
  parent: JsonObject,
  prefix: string,
  context: { readonly kind: string; readonly fields: Fields; readonly document: JsonObject },
): Outcome[] {
  return Object.entries(parent).flatMap(([field, value]) => {
    const path = `${prefix}${shownKey(field)}`;
    const key = `${context.kind}.${path}`;
    const translate = context.fields.get(path);
    const isSwitchedOff = value === false && kubeletStatedFields.has(path);
    if (value === undefined || (isUnset(value) && !isSwitchedOff)) return [];
    if (translate !== undefined) return translate(key, value, context.document);
    return isObject(value)
      ? fieldOutcomes(value, `${path}.`, context)
      : noEquivalent(key, "no setting corresponds to this field");
  });
}

/** kubeadm writes every field of a component's configuration, with a zero for those that are not set. */
function isUnset(value: JsonValue): boolean {
  if (typeof value === "object") return Object.keys(value ?? {}).length === 0;
  return [false, 0, "", "0", "0s"].includes(value as string);
}
