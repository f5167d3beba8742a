// The objects of the setting `ingress: traefik`. Pure. Names, labels and entry points are those of k3s, so that its users'
// Ingresses, routes and NetworkPolicies fit. A field that is not set here stays as an administrator has patched it.
import { ingressService, type JsonObject, nginxClass, nginxRestrictionLabel } from "@triarch/apimachinery";
import { traefikDefinitions } from "./traefik-definitions.ts";

/** `npm run check:traefik` compares it with Traefik's releases. */
export const traefikImage = "docker.io/library/traefik:v3.7.23";
/** An object of one of these names that lacks this label belongs to another installation. */
export const ownLabel = { key: "app.kubernetes.io/managed-by", value: "triarch" } as const;

const namespace = "kube-system";
const selector = { "app.kubernetes.io/name": "traefik", "app.kubernetes.io/instance": "traefik-kube-system" };
const labels = { ...selector, [ownLabel.key]: ownLabel.value };
const metadata = { namespace, name: "traefik", labels };
const roleName = "triarch:traefik";
const retryName = "triarch-retry";
const nginxController = "triarch.dev/traefik-nginx";
const selectorArg = "providers.kubernetesIngress.labelSelector";
const ports = { web: 8000, websecure: 8443, traefik: 8080, metrics: 9100 };

const defaultArgs = [
  ...Object.entries(ports).map(([name, port]) => `entryPoints.${name}.address=:${port}`),
  ...["web", "websecure"].flatMap((name) => [
    `entryPoints.${name}.asDefault=true`,
    `entryPoints.${name}.http.middlewares=${namespace}-${retryName}@kubernetescrd`,
    // A pod that is stopping serves on until every node has removed it from the Service.
    `entryPoints.${name}.transport.lifeCycle.requestAcceptGraceTimeout=3s`,
    // This limits a whole request with its body, to 60 s by default. Traefik has no limit on headers or silence alone.
    `entryPoints.${name}.transport.respondingTimeouts.readTimeout=0`,
  ]),
  "entryPoints.websecure.http.tls=true",
  // Traefik connects to pods directly, and learns late that their machine is lost. Until then, a connection that cannot
  // be made fails quickly and is retried on another pod, and no idle one is kept for long.
  "serversTransport.forwardingTimeouts.dialTimeout=500ms",
  "serversTransport.forwardingTimeouts.idleConnTimeout=2s",
  "providers.kubernetesCRD=true",
  "providers.kubernetesCRD.allowEmptyServices=true",
  "providers.kubernetesIngress=true",
  "providers.kubernetesIngress.allowEmptyServices=true",
  `providers.kubernetesIngress.ingressEndpoint.publishedService=${ingressService}`,
  `${selectorArg}=`,
  "providers.kubernetesIngressNGINX=true",
  `providers.kubernetesIngressNGINX.controllerClass=${nginxController}`,
  `providers.kubernetesIngressNGINX.ingressClass=${nginxClass}`,
  `providers.kubernetesIngressNGINX.publishService=${ingressService}`,
  "providers.kubernetesIngressNGINX.httpEntryPoint=web",
  "providers.kubernetesIngressNGINX.httpsEntryPoint=websecure",
  // This provider has timeouts of its own, in whole seconds.
  "providers.kubernetesIngressNGINX.proxyConnectTimeout=1",
  "providers.kubernetesIngressNGINX.upstreamKeepaliveTimeout=2",
  "metrics.prometheus.entryPoint=metrics",
  "api.dashboard=true",
  "ping=true",
  "log.level=INFO",
  "global.checkNewVersion=false",
];

/** @param extraArgs `NAME=VALUE`, with or without dashes. Each replaces the default of its name, in any case. */
export function traefikObjects(extraArgs: readonly string[], image = traefikImage): JsonObject[] {
  const extra = extraArgs.map((arg) => arg.replace(/^--/, ""));
  const nameOf = (arg: string): string => arg.replace(/=[^]*/, "").toLowerCase();
  const kept = defaultArgs.filter((arg) => !extra.some((given) => nameOf(given) === nameOf(arg)));
  // A selector of the user's own narrows ours, which keeps the Ingresses with an unenforced restriction unserved.
  const args = [...kept, ...extra].map((arg) => {
    if (nameOf(arg) !== nameOf(selectorArg)) return arg;
    const terms = [`!${nginxRestrictionLabel}`, arg.slice(selectorArg.length + 1)];
    return `${selectorArg}=${terms.filter((term) => term !== "").join()}`;
  });
  return [
    ...traefikDefinitions(),
    ...access(),
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "IngressClass",
      metadata: { name: "traefik", labels, annotations: { "ingressclass.kubernetes.io/is-default-class": "true" } },
      spec: { controller: "traefik.io/ingress-controller" },
    },
    {
      apiVersion: "networking.k8s.io/v1",
      kind: "IngressClass",
      metadata: { name: nginxClass, labels },
      spec: { controller: nginxController },
    },
    {
      apiVersion: "traefik.io/v1alpha1",
      kind: "Middleware",
      metadata: { ...metadata, name: retryName },
      spec: { retry: { attempts: 10 } },
    },
    daemonSet(
      image,
      args.map((arg) => `--${arg}`),
    ),
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: {
        type: "LoadBalancer",
        ipFamilyPolicy: "PreferDualStack",
        selector,
        ports: [
          { name: "web", protocol: "TCP", port: 80, targetPort: "web" },
          { name: "websecure", protocol: "TCP", port: 443, targetPort: "websecure" },
        ],
      },
    },
  ];
}

function access(): JsonObject[] {
  const group = "rbac.authorization.k8s.io";
  const read = (apiGroup: string, ...resources: string[]): JsonObject => ({
    apiGroups: [apiGroup],
    resources,
    verbs: ["get", "list", "watch"],
  });
  const rules = [
    read("", "configmaps", "namespaces", "nodes", "secrets", "services"),
    read("discovery.k8s.io", "endpointslices"),
    read("networking.k8s.io", "ingressclasses", "ingresses"),
    read("traefik.io", "*"),
    { apiGroups: ["networking.k8s.io"], resources: ["ingresses/status"], verbs: ["update"] },
  ];
  const common = { apiVersion: `${group}/v1`, metadata: { name: roleName, labels } };
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { ...common, kind: "ClusterRole", rules },
    {
      ...common,
      kind: "ClusterRoleBinding",
      roleRef: { apiGroup: group, kind: "ClusterRole", name: roleName },
      subjects: [{ kind: "ServiceAccount", namespace, name: "traefik" }],
    },
  ];
}

/** A Deployment's replicas would all start on a new cluster's first node, or stay pending in a cluster of one. */
function daemonSet(image: string, args: readonly string[]): JsonObject {
  const httpGet = { path: "/ping", port: "traefik" };
  const folders = ["data", "tmp"];
  const container = {
    name: "traefik",
    image,
    args,
    ports: Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort, protocol: "TCP" })),
    // /ping responds before the routes are loaded.
    readinessProbe: { httpGet, initialDelaySeconds: 5, periodSeconds: 5, timeoutSeconds: 3 },
    livenessProbe: { httpGet, initialDelaySeconds: 30, periodSeconds: 20, timeoutSeconds: 5 },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ["ALL"] } },
    volumeMounts: folders.map((name) => ({ name, mountPath: `/${name}` })),
  };
  const isNotExcluded = { key: "node.kubernetes.io/exclude-from-external-load-balancers", operator: "DoesNotExist" };
  const spec = {
    serviceAccountName: "traefik",
    priorityClassName: "system-cluster-critical",
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 65_532,
      runAsGroup: 65_532,
      seccompProfile: { type: "RuntimeDefault" },
    },
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [isNotExcluded] }] },
      },
    },
    tolerations: ["CriticalAddonsOnly", "node-role.kubernetes.io/control-plane"].map((key) => ({
      key,
      operator: "Exists",
    })),
    containers: [container],
    volumes: folders.map((name) => ({ name, emptyDir: {} })),
  };
  return {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata,
    spec: {
      selector: { matchLabels: selector },
      // A pod with an argument that Traefik rejects never becomes ready, and so replaces no working one.
      updateStrategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
      template: { metadata: { labels }, spec },
    },
  };
}
