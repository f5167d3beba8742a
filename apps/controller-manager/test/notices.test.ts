// Whatever the controllers ignore or wait for is reported with its remedy, at a bounded rate.
import t from "tap";
import type { Event } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { noticesOf } from "@triarch/reconcile";
import { namespace, readFixture } from "./support/fixtures.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const reporters = ["notice-controller", "garbage-collector-controller", "serviceaccount-token-controller"];
const timeout = 120_000;

async function noticesIn(client: KubeClient): Promise<Record<string, string | undefined>> {
  const { items } = await client.list<Event>(resourceRefs.events);
  const own = items.filter(({ source }) => reporters.includes(source?.component ?? ""));
  return Object.fromEntries(
    own.map(({ involvedObject, reason, message }) => [`${involvedObject.name} ${reason}`, message]),
  );
}

t.setTimeout(timeout);
t.test("stalled objects get an event, and others none", { timeout }, (t) =>
  withVirtualCluster(
    { credentials: { serviceAccountPrivateKeyFile: "unread" } },
    async ({ client, time, silentNodes, changeLeader }) => {
      // No stand-in schedules pods, or runs those of the missing node.
      silentNodes.add("").add("former");
      await client.create(resourceRefs.namespaces, { metadata: { name: namespace } });
      await time.sleep(1_000);
      const fixture = readFixture("stalled.yaml");
      for (const { ref, key, object } of fixture) {
        await client.create(ref, object);
        if (key.name.startsWith("deleted-")) await client.delete(ref, key);
      }
      await time.sleep(5_000);
      t.notOk((await noticesIn(client))["ingress NoIngressClass"], "a short wait is normal");
      await changeLeader();
      await time.sleep(340_000);
      const expected = {
        "class StorageClassNotFound": "longhorn does not exist: create it",
        "deleted-map WaitingForFinalizer": /example.com\/cleanup: .*kubectl edit configmaps/,
        "deleted-namespace NamespaceDeletionBlocked": "/deleted-namespace/finalize",
        "deleted-pod WaitingForKubelet": "out-of-service",
        "ingress NoIngressClass": "nginx does not exist: set spec.ingressClassName to traefik",
        "job WaitingForController": "without spec.managedBy",
        "kind OwnerKindNotFound": "k3s.cattle.io/v1 Addon",
        "node NodeNotFound": "without spec.nodeName",
        "owner OwnerNotFound": "without metadata.ownerReferences",
        "quota UnknownQuotaResource": "count/deployment,",
        "released WaitingForDeleter": "example.com has not deleted",
        "scheduler WaitingForScheduler": /volcano.*without spec.schedulerName/,
        "service SourceRangesIgnored": "spec.loadBalancerSourceRanges",
        "service TargetPortNotFound": "TCP port named htpp",
        "service TopologyAwareHintsDisabled": "spec.trafficDistribution",
        "set WaitingForPod": "0 of 1 pods",
        "token ServiceAccountNotFound": "create the account first",
        "volume WaitingForVolume": "without spec.volumeName",
      };
      const found = await noticesIn(client);
      t.strictSame(Object.keys(found).sort(), Object.keys(expected));
      t.match(found, expected);

      for (const { ref, key } of fixture) if (ref.kind === "IngressClass") await client.delete(ref, key);
      for (let i = 0; i < 40; i++) {
        const metadata = { namespace: "default", name: `flood-${i}`, finalizers: ["example.com/cleanup"] };
        await client.create(resourceRefs.configMaps, { metadata });
        await client.delete(resourceRefs.configMaps, metadata);
      }
      await time.sleep(35_000);
      const later = await noticesIn(client);
      t.match(later["fine NoIngressClass"], "install an Ingress controller");
      t.equal(Object.keys(later).filter((key) => key.startsWith("flood-")).length, 25, "a namespace has a budget");
    },
  ),
);

t.test("paused evictions are logged once for each node", { timeout }, async (t) => {
  const lines: string[] = [];
  await withVirtualCluster({ nodeMonitorGracePeriodMs: 10_000, onLog: (line) => lines.push(line) }, ({ time }) =>
    time.sleep(60_000),
  );
  t.equal(lines.filter((line) => line.includes("evictions are paused")).length, 3);
});

t.test("further states", async (t) => {
  const cluster = { has: () => true, ingressClasses: () => [], slicesOf: () => [] };
  const textOf = (resource: string, object: object) =>
    noticesOf(resource, object, cluster)
      .map(({ reason, message }) => `${reason} ${message}`)
      .join();
  const requests = "certificatesigningrequests.certificates.k8s.io";
  const conditions = [{ type: "Approved" }];
  t.match(textOf(requests, {}), "WaitingForApproval");
  t.match(textOf(requests, { status: { conditions } }), "WaitingForSigner");
  t.equal(textOf(requests, { status: { conditions, certificate: "pem" } }), "");
  const claim = (storage: string) => ({
    spec: { resources: { requests: { storage } } },
    status: { phase: "Bound", capacity: { storage: "1Gi" } },
  });
  t.match(textOf("persistentvolumeclaims", claim("2Gi")), "ExternalExpanding");
  t.equal(textOf("persistentvolumeclaims", claim("1G")), "");
  const endpoints = (length: number) => ({ subsets: [{ addresses: Array.from({ length }) }] });
  t.match(textOf("endpoints", endpoints(1_001)), "TooManyAddressesToMirror");
  t.equal(textOf("endpoints", endpoints(1_000)), "");
  const deletionTimestamp = "2030-01-01T00:00:00Z";
  const metadata = { deletionTimestamp, finalizers: ["example.com/cleanup", "kubernetes.io/pvc-protection"] };
  t.match(textOf("persistentvolumeclaims", { metadata }), "delete the pods that use the claim");
  t.match(
    textOf("namespaces", { metadata: { deletionTimestamp }, spec: { finalizers: ["kubernetes"] } }),
    "APIService",
  );
});

t.test("annotations that the built-in Traefik does not apply", async (t) => {
  const textOf = (
    ingressClassName: string,
    names: readonly string[],
    classes = ["nginx", "traefik", "triarch-nginx"],
  ) => {
    const annotations = Object.fromEntries(names.map((name) => [`nginx.ingress.kubernetes.io/${name}`, "a"]));
    const metadata = { annotations, labels: { "triarch.dev/nginx-restriction": "true" } };
    const ingress = { metadata, spec: { ingressClassName } };
    const cluster = { has: () => true, ingressClasses: () => classes, slicesOf: () => [] };
    return noticesOf("ingresses.networking.k8s.io", ingress, cluster).map(
      ({ reason, message }) => `${reason} ${message}`,
    );
  };
  t.match(textOf("traefik", ["auth-url", "rewrite-target"]), [
    /^RestrictionNotEnforced .*not served.*auth-url: set spec.ingressClassName to triarch-nginx/,
    /^AnnotationsIgnored .*annotations \S+rewrite-target: set/,
  ]);
  t.match(textOf("traefik", ["server-snippet"]), [/server-snippet: replace them/]);
  t.match(textOf("triarch-nginx", ["load-balance", "use-regex"]), [/annotations \S+load-balance: remove/]);
  t.same(textOf("triarch-nginx", ["auth-url"]), []);
  t.same(textOf("nginx", ["auth-url"]), []);
  t.same(textOf("traefik", ["auth-url"], ["traefik"]), [], "a Traefik of the user's own");
});
