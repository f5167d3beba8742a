// Trust bundles and pod certificates in projected volumes, on a fake clock. The test plays the API and the signer.
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  type ClusterTrustBundle,
  encodePem,
  type PodCertificateRequest,
  timeText,
  type VolumeProjection,
} from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import { ApiError, type KubeClient, type ListOptions, type ResourceRef } from "@triarch/client";
import { FakeClock } from "@triarch/test-support";
import { staticPod } from "../src/static/manifest.ts";
import { needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

const [minuteMs, hourMs] = [60_000, 3_600_000];
const pem = (text: string): string => encodePem("CERTIFICATE", utf8(text));
const podCertificate = { signerName: "example.com/s", keyType: "ED25519", credentialBundlePath: "all" };

async function certificateNode(t: Test, sources: readonly VolumeProjection[]) {
  const clock = new FakeClock();
  const api = {
    status: 200,
    calls: 0,
    bundles: [] as ClusterTrustBundle[],
    requests: [] as PodCertificateRequest[],
    watchers: new Set<() => void>(),
    events: [] as string[],
  };
  const respond = async <T>(result: () => T): Promise<T> => {
    api.calls++;
    if (api.status !== 200) throw new ApiError(api.status, { code: api.status, message: "not now" });
    return result();
  };
  const isSelected = ({ metadata, spec }: ClusterTrustBundle, selector = ""): boolean =>
    [`metadata.name=${metadata?.name}`, `spec.signerName=${spec.signerName}`].includes(selector);
  const client = {
    get: async () => ({ metadata: { uid: "account-uid" } }),
    list: ({ kind }: ResourceRef, { fieldSelector }: ListOptions) =>
      respond(() => ({
        items:
          kind === "ClusterTrustBundle"
            ? api.bundles.filter((bundle) => isSelected(bundle, fieldSelector))
            : api.requests,
      })),
    create: (_ref: ResourceRef, request: PodCertificateRequest) =>
      respond(() => {
        api.requests.push({ ...request, metadata: { ...request.metadata, name: `req-${api.calls}` } });
        return api.requests.at(-1);
      }),
  } as unknown as KubeClient;
  const node = await volumeNode(t, {
    client,
    clock,
    timers: clock,
    nodeObject: () => ({ metadata: { uid: "node-uid" } }),
    recorder: { event: (_pod, _type, reason, message) => void api.events.push(`${reason}: ${message}`) },
    watches: {
      watchSelection(_selection, changed, signal) {
        api.watchers.add(changed);
        signal.addEventListener("abort", () => api.watchers.delete(changed));
      },
    },
  });
  const pod = podWith("a", { projected: { sources } }, { nodeName: "n", securityContext: { runAsUser: 1000 } });
  const volumes = node.forPod();
  const folder = node.directories.memory("a", "volumes", "v");
  let tracking = new AbortController();
  t.teardown(() => tracking.abort());
  /** Keys and files need the real event loop. */
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds()) await clock.nextTurn();
  };
  const track = (): void => node.manager.certificates.track(pod, () => undefined, tracking.signal);
  track();
  return {
    api,
    clock,
    node,
    folder,
    until,
    volumes,
    read: (name: string) => readFileSync(join(folder, name), "utf8"),
    setUp: () => volumes.setUp(pod, false, tracking.signal),
    refresh: async () => (await volumes.refresh(pod, tracking.signal)).map(({ message }) => message),
    stop: () => tracking.abort(),
    /** @returns the failures of the new kubelet's first refresh */
    async restart() {
      tracking.abort();
      tracking = new AbortController();
      await node.restart();
      track();
      const adopted = node.manager.forPod(async () => undefined, { pod, volumes: Object.fromEntries(volumes.paths) });
      return adopted.refresh(pod, tracking.signal);
    },
    /** Waits for a pending request, and responds to the newest. */
    respond: async (type: string, chain = "") => {
      await until(() => api.watchers.size > 0);
      const [request] = api.requests.splice(-1) as [PodCertificateRequest];
      const times = {
        beginRefreshAt: timeText(clock.nowMs() + hourMs),
        notAfter: timeText(clock.nowMs() + 2 * hourMs),
      };
      const conditions = [{ type, status: "True", reason: "Policy", message: "no", lastTransitionTime: "" }];
      api.requests.push({ ...request, status: { conditions, certificateChain: chain, ...times } });
      for (const changed of api.watchers) changed();
      await until(() => api.watchers.size === 0);
    },
  };
}

t.test("a certificate is issued, written with its key, and replaced at its refresh time", needsRoot, async (t) => {
  const details = { maxExpirationSeconds: 7200, userAnnotations: { "example.com/a": "b" } };
  const source = { ...podCertificate, ...details, keyPath: "key", certificateChainPath: "chain" };
  const { api, clock, folder, read, setUp, refresh, respond } = await certificateNode(t, [{ podCertificate: source }]);
  const ready = setUp();
  await respond("Issued", `a comment\n${pem("leaf").replace("\n", "\nA-B: c\n\n")}${pem("intermediate")}`);
  await ready;
  t.match(api.requests, [
    {
      metadata: { namespace: "ns", ownerReferences: [{ apiVersion: "v1", kind: "Pod", name: "pod-a", uid: "a" }] },
      spec: { podUID: "a", nodeUID: "node-uid", serviceAccountUID: "account-uid", maxExpirationSeconds: 7200 },
    },
  ]);
  t.same(api.requests[0]?.spec.unverifiedUserAnnotations, details.userAnnotations);
  const key = read("key");
  t.match(key, /^-----BEGIN PRIVATE KEY-----/);
  t.same([read("chain"), read("all")], [pem("leaf") + pem("intermediate"), key + read("chain")]);
  t.match(statSync(join(folder, "key")), { uid: 1000, mode: 0o100600 });
  const { calls } = api;
  await clock.pass(hourMs - 1_000);
  t.equal(api.calls, calls, "the API is left alone until then");
  await clock.pass(minuteMs + 1_000);
  t.same([await refresh(), read("key")], [[], key], "the files stay while the signer works");
  await respond("Issued", pem("second"));
  await refresh();
  t.not(read("key"), key);
  t.same([read("all"), api.requests.length, api.events], [read("key") + pem("second"), 2, []]);
});

t.test("a denial is an event, and is retried with a growing pause", needsRoot, async (t) => {
  const { api, clock, node, setUp, respond } = await certificateNode(t, [{ podCertificate }]);
  await respond("Denied");
  const denial = 'PodCertificateRequest ns/req-1 was denied, reason="Policy", message="no"';
  t.same(api.events, [`Denied: ${denial}`]);
  await t.rejects(setUp(), { message: `credential bundle is not issued yet: ${denial}` });
  t.match(await node.registry.metrics(), 'kubelet_podcertificate_states{signer_name="example.com/s",state="denied"} 1');
  await clock.pass(minuteMs);
  await respond("Failed");
  t.match(api.events[1], /^Failed: PodCertificateRequest \S+ failed, reason="Policy"/);
  await clock.pass(2 * minuteMs - 1_000);
  t.equal(api.requests.length, 2);
  await clock.pass(1_000);
  await respond("Issued", pem("leaf"));
  await t.resolves(setUp());
});

t.test("a silent signer is named, and a deleted request is sent again", needsRoot, async (t) => {
  const { api, clock, until, setUp, stop } = await certificateNode(t, [{ podCertificate }]);
  await until(() => api.watchers.size > 0);
  await clock.pass(5_000);
  await t.rejects(setUp(), /waiting for the signer example.com\/s/);
  api.requests = [];
  await clock.pass(31_000);
  await until(() => api.watchers.size > 0);
  t.match([api.requests.length, api.events], [1, [/was deleted before its signer responded/]]);
  stop();
  t.equal(api.watchers.size, 0);
});

t.test("a pod has at most 16 pending requests", needsRoot, async (t) => {
  const sources = Array.from({ length: 20 }, (_, i) => ({
    podCertificate: { ...podCertificate, credentialBundlePath: `f${i}` },
  }));
  const { api, clock, until } = await certificateNode(t, sources);
  await until(() => api.watchers.size > 0);
  await clock.pass(minuteMs);
  t.equal(api.requests.length, 16);
});

t.test("a certificate outlasts a restart and an API that does not serve requests", needsRoot, async (t) => {
  const world = await certificateNode(t, [{ podCertificate }]);
  const { api, clock, node, read, respond, until } = world;
  await respond("Issued", pem("leaf"));
  await world.setUp();
  const [before, { calls }] = [read("all"), api];
  api.status = 404;
  t.same([await world.restart(), read("all"), api.calls], [[], before, calls]);
  await clock.pass(hourMs + minuteMs);
  await until(() => api.calls > calls);
  await clock.pass(hourMs);
  t.match(api.events[0], /^FailedCertificateRequest: .*does not serve PodCertificateRequests/);
  const ages = api.events.filter((event) => event.startsWith("Certificate")).map((event) => event.split(":")[0]);
  t.same(ages, ["CertificateOverdueForRefresh", "CertificateExpired"]);
  t.ok(api.calls - calls < 130, "two attempts a minute");
  t.equal(read("all"), before);
  api.status = 200;
  await clock.pass(30_000);
  t.equal(api.requests.length, 2);
  const stored = node.directories.memory("a", "volumes", "credentials.json");
  t.equal(statSync(stored).mode, 0o100600);
  await world.volumes.tearDown("a");
  t.equal(statSync(stored, { throwIfNoEntry: false }), undefined);
});

t.test("bundles are selected, merged and kept current", needsRoot, async (t) => {
  const signerName = "example.com/s";
  const { api, read, setUp, refresh } = await certificateNode(t, [
    { clusterTrustBundle: { name: "plain", path: "named" } },
    { clusterTrustBundle: { name: "absent", optional: true, path: "absent" } },
    { clusterTrustBundle: { signerName, labelSelector: { matchLabels: { live: "true" } }, path: "live" } },
    { clusterTrustBundle: { signerName, labelSelector: {}, optional: true, path: "all" } },
    { clusterTrustBundle: { signerName, optional: true, path: "none" } },
  ]);
  const signed = (live: string, trustBundle: string) => ({
    metadata: { labels: { live } },
    spec: { signerName, trustBundle },
  });
  await t.rejects(setUp(), /"plain" not found/);
  api.bundles = [{ metadata: { name: "plain" }, spec: { trustBundle: `a comment\n${pem("p")}` } }];
  await t.rejects(setUp(), /matched zero ClusterTrustBundles/);
  api.bundles.push(signed("true", pem("b") + pem("a")), signed("true", pem("a")), signed("false", pem("c")));
  await setUp();
  const ab = pem("a") + pem("b");
  t.same(["named", "absent", "live", "all", "none"].map(read), [pem("p"), "", ab, ab + pem("c"), ""]);
  api.bundles.pop();
  t.same([await refresh(), read("all")], [[], ab]);
});

t.test("an optional bundle stays while the API does not serve bundles", needsRoot, async (t) => {
  const source = { clusterTrustBundle: { name: "plain", optional: true, path: "ca" } };
  const { api, read, setUp, refresh } = await certificateNode(t, [source]);
  api.bundles = [{ metadata: { name: "plain" }, spec: { trustBundle: pem("p") } }];
  await setUp();
  api.status = 404;
  t.match(await refresh(), [/does not serve ClusterTrustBundles/]);
  t.equal(read("ca"), pem("p"));
});

t.test("a static pod can use neither source", (t) => {
  for (const source of [{ podCertificate }, { clusterTrustBundle: { name: "b", path: "ca" } }]) {
    const spec = {
      containers: [{ name: "c", image: "i" }],
      volumes: [{ name: "v", projected: { sources: [source] } }],
    };
    const manifest = JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name: "p" }, spec });
    t.throws(() => staticPod(utf8(manifest), "n"), /cannot use .*trust bundle, pod certificate/);
  }
  t.end();
});
