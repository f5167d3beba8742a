import t from "tap";
import { fullVolumesAnnotation, type Node, type Pod } from "@triarch/apimachinery";
import { ApiError, type KubeClient, type KubeObject, type ListOptions, type ResourceRef } from "@triarch/client";
import { createCa, dayMs } from "@triarch/pki";
import { systemPlatform, type Platform } from "@triarch/platform";
import { problemLine } from "../src/cluster/problem.ts";
import { readApplicationProblems, type Scene } from "../src/status/application-problems.ts";
import { fullVolumeProblems } from "../src/status/full-volumes.ts";
import { PartialReads } from "../src/status/partial-reads.ts";
import { claimFactsOf, type LocalClaim } from "../src/volumes/claim-facts.ts";
import { nodeWith, volumeOn } from "./standby-cluster.ts";

const nowMs = Date.now();
const ago = (seconds: number): string => new Date(nowMs - 1_000 * seconds).toISOString().replace(/\.\d+/, "");
const platformAt = (atMs: number): Platform => ({
  ...systemPlatform,
  clock: { ...systemPlatform.clock, nowMs: () => atMs, monotonicMs: () => 0 },
});
const failure = (code: number): ApiError => new ApiError(code, { message: `status ${code}` });

/** By resource: its objects, or the status code of every request. */
type Objects = Readonly<Record<string, readonly object[] | number>>;

function nodeOf(name: string, { readySeconds = 3_600, unschedulable = false } = {}): Node {
  const conditions = [{ type: "Ready", status: "True", lastTransitionTime: ago(readySeconds) }];
  return { metadata: { name }, spec: { unschedulable }, status: { conditions } };
}

const ready = (...down: string[]) => ["w1", "w2"].map((name) => ({ name, ready: !down.includes(name) }));

async function read(objects: Objects, change: Partial<Scene> = {}, platform = platformAt(nowMs)) {
  const requests: string[] = [];
  const itemsOf = ({ resource }: ResourceRef): readonly KubeObject[] => {
    requests.push(resource);
    const items = objects[resource] ?? [];
    if (typeof items === "number") throw failure(items);
    return items;
  };
  const client = {
    async list(ref: ResourceRef, { fieldSelector = "", limit = Infinity }: ListOptions) {
      const items = itemsOf(ref).filter(({ spec, status }: Pod) =>
        ["", `status.phase=${status?.phase}`, `spec.nodeName=${spec?.nodeName},status.phase=${status?.phase}`].includes(
          fieldSelector,
        ),
      );
      return { metadata: { continue: items.length > limit ? "more" : "" }, items: items.slice(0, limit) };
    },
    get: async (ref: ResourceRef, { name }: { name: string }) =>
      itemsOf(ref).find(({ metadata }) => metadata?.name === name) ?? Promise.reject(failure(404)),
  } as unknown as KubeClient;
  const reads = new PartialReads();
  const scene = { nodes: [nodeOf("w1"), nodeOf("w2")], readiness: ready(), lifecycle: {}, claims: [], ...change };
  const problems = await readApplicationProblems(platform, client, { reads, scene: Promise.resolve(scene) });
  const lines = [...problems, ...reads.failures].map((problem) => `${problem.subject} ${problemLine(problem)}`);
  return { lines, unknown: reads.unknown.toSorted(), requests: requests.toSorted() };
}

function traefik(numberReady: number, ageSeconds = 3_600) {
  const status = { desiredNumberScheduled: 2, updatedNumberScheduled: 2, numberReady };
  return { metadata: { name: "traefik", creationTimestamp: ago(ageSeconds) }, status };
}

function traefikPod(nodeName: string, unreadySeconds?: number, container: object = {}) {
  const isReady = unreadySeconds === undefined;
  const conditions = [
    { type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: ago(unreadySeconds ?? 0) },
  ];
  const status = { conditions, containerStatuses: [{ ready: isReady, ...container }] };
  return { metadata: { name: `traefik-${nodeName}` }, spec: { nodeName }, status };
}

const waiting = (reason: string) => ({ state: { waiting: { reason } } });

t.test("a healthy cluster costs two lists, and no pod or Secret", async (t) => {
  t.strictSame(await read({ daemonsets: [traefik(2)] }), {
    lines: [],
    unknown: [],
    requests: ["daemonsets", "ingresses"],
  });
});

t.test("an add-on is reported when its own pods fail", async (t) => {
  const linesOf = async (pods: readonly object[], change?: Partial<Scene>) =>
    (await read({ daemonsets: [traefik(0)], pods }, change)).lines.join("\n");
  const both = (seconds: number, container: object) => ["w1", "w2"].map((node) => traefikPod(node, seconds, container));
  t.equal(
    await linesOf(both(30, waiting("ImagePullBackOff"))),
    "addon/traefik the add-on traefik is down, with no ready pod on w1, w2: ImagePullBackOff; `kubectl -n kube-system describe pod traefik-w1` has the cause",
  );
  const restarted = {
    state: { running: { startedAt: ago(1) } },
    lastState: { terminated: { exitCode: 1, finishedAt: ago(9) } },
  };
  t.match(
    await linesOf(both(30, restarted)),
    /keeps exiting, last with code 1; .*logs traefik-w1/,
    "between two crashes too",
  );
  t.match(await linesOf([traefikPod("w1"), traefikPod("w2", 30, restarted)]), /has a failing pod on w2/);
  t.match(await linesOf(both(90, { state: { running: { startedAt: ago(80) } } })), /readiness probe/);
  t.match(await linesOf(both(400, waiting("ContainerCreating"))), /does not start/);
  t.match(await linesOf([]), /has no pods/);

  t.equal(await linesOf(both(120, waiting("ContainerCreating"))), "", "a first pull");
  t.equal(await linesOf(both(120, { state: { running: { startedAt: ago(3) } } })), "", "the start after a long pull");
  t.equal(await linesOf(both(5, waiting("ErrImagePull"))), "", "one failed attempt");
  t.strictSame((await read({ daemonsets: [traefik(0, 5)] })).lines, [], "a new DaemonSet");
  const oneLost = [traefikPod("w1"), traefikPod("w2", 900, restarted)];
  t.equal(await linesOf(oneLost, { readiness: ready("w2") }), "", "a lost machine");
  t.equal(await linesOf(oneLost, { nodes: [nodeOf("w1"), nodeOf("w2", { readySeconds: 10 })] }), "", "and its return");
});

function podOf(
  kind: string,
  name: string,
  { nodeName = "", phase = "Pending", claim = "", ageSeconds = 5, message = "" } = {},
) {
  const ownerReferences = [{ apiVersion: "v1", kind, name, uid: name, controller: true }];
  const volumes = claim === "" ? [] : [{ name: "v", persistentVolumeClaim: { claimName: claim } }];
  return {
    metadata: { namespace: "shop", name: `${name}-0`, ownerReferences, creationTimestamp: ago(ageSeconds) },
    spec: { nodeName, volumes },
    status: { phase, conditions: [{ type: "PodScheduled", status: nodeName === "" ? "False" : "True", message }] },
  };
}

const setOf = (name: string, readyReplicas: number) => ({
  metadata: { name },
  spec: { replicas: 2 },
  status: { readyReplicas },
});
const [data] = claimFactsOf([volumeOn("w1", "data")], [nodeWith("w1")]) as [LocalClaim];
const maintenance = { maintenance: { hosts: [{ name: "w1", phase: "Drained" }] } } as unknown as Scene["lifecycle"];

t.test("a workload is down if it has no ready pod, and one waits for a machine", async (t) => {
  const running = { nodeName: "w1", phase: "Running" };
  const pods = [
    podOf("StatefulSet", "db", running),
    podOf("StatefulSet", "spread", running),
    podOf("DaemonSet", "logs", running),
    podOf("Job", "dump", { nodeName: "w1", phase: "Succeeded" }),
    podOf("Job", "report", { claim: "data" }),
    podOf("StatefulSet", "typo", { nodeName: "w2" }),
    podOf("StatefulSet", "huge", { message: "2 Insufficient cpu" }),
    podOf("StatefulSet", "crowded", { message: "1 Insufficient cpu, 1 node(s) had untolerated taint(s)" }),
  ];
  const statefulsets = [setOf("spread", 1), ...["db", "typo", "huge", "crowded"].map((name) => setOf(name, 0))];
  t.strictSame((await read({ pods, statefulsets }, { readiness: ready("w1"), claims: [data] })).lines, [
    "machine/w1 StatefulSet shop/crowded is down, because its pod fits on no other node than w1, which is not ready; bring w1 back",
    "machine/w1 StatefulSet shop/db is down, because its pod is on w1, which is not ready; bring w1 back",
  ]);
});

t.test("or for a claim", async (t) => {
  const linesOf = async (change: Partial<Scene>, ageSeconds = 5) => {
    const objects = {
      pods: [podOf("StatefulSet", "db", { claim: "data", ageSeconds })],
      statefulsets: [setOf("db", 0)],
    };
    return (await read(objects, { claims: [data], ...change })).lines.join("\n");
  };
  t.equal(await linesOf({}), "");
  t.equal(
    await linesOf({ lifecycle: maintenance }),
    "machine/w1 StatefulSet shop/db is down, because claim shop/data is on w1, which is in maintenance; end that with `triarch host maintenance w1 off`",
  );
  t.match(await linesOf({ nodes: [nodeOf("w1", { unschedulable: true })] }), /^machine\/w1 .*`kubectl uncordon w1`$/);
  const pressed = [{ name: "w1", ready: true, pressures: ["DiskPressure"] }];
  t.match(await linesOf({ readiness: pressed }), /^machine\/w1 .* which has DiskPressure; free space on w1/);
  t.match(await linesOf({ claims: [{ ...data, missing: "directory" }] }), /^claim\/shop\/data .* are missing/);
  t.match(await linesOf({ claims: [{ ...data, missing: "node" }] }), /^machine\/w1 .* are missing/);
  const moving = { claims: [{ ...data, handover: "moving" }] };
  t.equal(await linesOf(moving), "", "the short pause of a move");
  t.match(await linesOf(moving, 90), /^claim\/shop\/data .* is being moved/);
});

t.test("the reads for workloads are bounded, and the rest is unknown", async (t) => {
  const pods = Array.from({ length: 600 }, (_, index) => podOf("StatefulSet", `db${index}`, { claim: "data" }));
  const { requests, unknown } = await read({ pods }, { lifecycle: maintenance, claims: [data] });
  t.equal(requests.filter((resource) => resource === "statefulsets").length, 100);
  t.strictSame(unknown, ["further workloads that may be down"]);
});

const ingress = (...secretNames: string[]) => ({
  metadata: { namespace: "shop", name: "web", uid: "web" },
  spec: { tls: secretNames.map((secretName) => ({ secretName })) },
});

async function secretFor(validityDays: number) {
  const { certificatePem } = await createCa({ commonName: "shop.example", validityDays, nowMs });
  return { metadata: { name: "tls" }, data: { "tls.crt": Buffer.from(certificatePem).toString("base64") } };
}

t.test("a certificate is reported when its renewal is overdue", async (t) => {
  const linesAfter = async (validityDays: number, days: number) =>
    (
      await read(
        { ingresses: [ingress("tls")], secrets: [await secretFor(validityDays)] },
        {},
        platformAt(nowMs + days * dayMs),
      )
    ).lines.join();
  t.equal(await linesAfter(90, 75), "");
  t.match(
    await linesAfter(90, 85),
    /^secret\/shop\/tls the certificate of Ingress web in Secret shop\/tls expires at /,
  );
  t.match(await linesAfter(90, 91), / expired at /);
  t.equal(await linesAfter(365, 340), "");
  t.equal(await linesAfter(6, 4.5), "", "a short-lived one just after its renewal was due");
  t.match(await linesAfter(6, 5.5), / expires at /);
});

t.test("only the Secrets that Ingresses name are read, and a good one only once", async (t) => {
  const secrets = [await secretFor(90), { metadata: { name: "garbage" }, data: { "tls.crt": "eA==" } }];
  const [objects, platform] = [
    { ingresses: [ingress("tls", "tls", "garbage", "absent", "../x")], secrets },
    platformAt(nowMs),
  ];
  const countOf = async () => {
    const { lines, requests } = await read(objects, {}, platform);
    t.strictSame(lines, []);
    return requests.filter((resource) => resource === "secrets").length;
  };
  t.strictSame([await countOf(), await countOf()], [3, 2]);
});

t.test("a read that is forbidden is unknown, and one that fails is a problem", async (t) => {
  const { lines, unknown } = await read({ ingresses: [ingress("tls")], secrets: 403, daemonsets: 500 });
  t.match(lines, [/^status cannot read the add-ons: /]);
  t.strictSame(unknown, ["the certificates of Ingresses"]);
  t.strictSame((await read({}, { readiness: undefined })).unknown, ["the add-ons", "the workloads"]);
});

t.test("a volume that its node reports as nearly full", async (t) => {
  const linesOf = (report: string) => {
    const node = { metadata: { name: "w1", annotations: { [fullVolumesAnnotation]: report } } };
    return fullVolumeProblems(claimFactsOf([volumeOn("w1", "data")], [node])).map(
      (problem) => `${problem.subject} ${problemLine(problem)}`,
    );
  };
  t.match(linesOf("other bytes 100\ndata bytes 90"), [
    /^claim\/shop\/data claim shop\/data uses 90% of its 1.* patch pvc data .*"2048Mi"/,
  ]);
  t.match(linesOf("data files 100"), [/is full, with all of the files that its size allows/]);
  t.strictSame(linesOf("data bytes 90; run this"), []);
});
