// Admission, eviction, pull credentials and static pod manifests.
import * as fc from "fast-check";
import t from "tap";
import type { Container, Node, Pod, PodSpec } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import { admissionFailure } from "../src/admission/node-fit.ts";
import { PodAdmission } from "../src/admission/pod-admission.ts";
import { credentialsFor } from "../src/images/pull-credentials.ts";
import { chooseVictim, crossedSignals, parseThresholds, signals, type Levels } from "../src/resources/eviction-plan.ts";
import { reservedFlag } from "../src/resources/resource-flags.ts";
import { staticPod } from "../src/static/manifest.ts";

const node: Node = {
  metadata: { name: "n1", labels: { disk: "ssd" } },
  status: { allocatable: { cpu: "2", memory: "1Gi", pods: "3" } },
};

function pod(uid: string, container: Partial<Container> = {}, spec: Partial<PodSpec> = {}): Pod {
  return { metadata: { uid }, spec: { containers: [{ name: "c", ...container }], ...spec } };
}

const needing = (uid: string, requests: Record<string, string>, spec = {}) =>
  pod(uid, { resources: { requests } }, spec);

t.test("admission", (t) => {
  const reason = (given: Pod, others: Pod[] = [], on = node) =>
    admissionFailure(given, { node: on, others, allowedUnsafeSysctls: ["net.core.*"] })?.reason;
  const port = (hostIP: string, protocol = "TCP") =>
    pod("p", { ports: [{ containerPort: 1, hostPort: 80, hostIP, protocol }] });
  const sysctl = { securityContext: { sysctls: [{ name: "net.core.somaxconn", value: "1" }] } };
  t.equal(reason(needing("p", { cpu: "1" }), [needing("q", { cpu: "1" })]), undefined);
  t.equal(reason(needing("p", { cpu: "1001m" }), [needing("q", { cpu: "1" })]), "OutOfcpu");
  t.equal(reason(needing("p", { "hugepages-2Mi": "2Mi" })), "OutOfhugepages-2Mi");
  t.equal(reason(pod("p"), [pod("a"), pod("b"), pod("c")]), "OutOfpods");
  t.equal(reason(pod("p", {}, { nodeSelector: { disk: "hdd" } })), "NodeAffinity");
  t.equal(reason(pod("p"), [], { ...node, spec: { taints: [{ key: "k", effect: "NoExecute" }] } }), "TaintToleration");
  t.equal(reason(pod("p", {}, { os: { name: "windows" } })), "PodOSNotSupported");
  t.equal(reason(port("127.0.0.1"), [port("127.0.0.2"), port("", "UDP")]), undefined);
  t.equal(reason(port("127.0.0.1"), [port("")]), "NodePorts");
  t.equal(reason(pod("p", {}, sysctl)), undefined);
  const safe = ["net.ipv4.tcp_notsent_lowat", "net.ipv4.tcp_slow_start_after_idle"].map((name) => ({
    name,
    value: "1",
  }));
  t.equal(reason(pod("p", {}, { securityContext: { sysctls: safe } })), undefined);
  t.equal(reason(pod("p", {}, { ...sysctl, hostNetwork: true })), "SysctlForbidden");
  t.match(
    admissionFailure(pod("p", {}, sysctl), { node, others: [], allowedUnsafeSysctls: ["kernel.msg*"] })?.message,
    "`triarch config set kubelet-arg 'allowed-unsafe-sysctls=kernel.msg*,net.core.somaxconn'`",
    "the remedy keeps what is allowed",
  );
  const pressed = { ...node, status: { ...node.status, conditions: [{ type: "MemoryPressure", status: "True" }] } };
  const classes = ["BestEffort", "Burstable"].map((qosClass) =>
    reason({ ...pod("p"), status: { qosClass } }, [], pressed),
  );
  t.same(classes, ["Evicted", undefined]);
  t.end();
});

t.test("a stale Node rejects nothing, and a resize waits for room", async (t) => {
  const fresh = { ...node, metadata: { labels: { disk: "hdd" } } };
  const admission = new PodAdmission({ node: () => node, freshNode: async () => fresh, allowedUnsafeSysctls: [] });
  t.equal(await admission.admit(needing("a", { cpu: "1" }, { nodeSelector: { disk: "hdd" } })), undefined);
  t.equal(await admission.admit(needing("b", { cpu: "1" })), undefined);
  t.equal(admission.resize(needing("b", { cpu: "3" }))?.reason, "Infeasible");
  t.equal(admission.resize(needing("b", { cpu: "2" }))?.reason, "Deferred");
  admission.release("a");
  t.equal(admission.resize(needing("b", { cpu: "2" })), undefined);
  t.equal((await admission.admit(needing("c", { cpu: "1m" })))?.reason, "OutOfcpu");
});

t.test("eviction", (t) => {
  const levels = Object.fromEntries(signals.map((signal) => [signal, { available: 1023, capacity: 10_000 }])) as Levels;
  const crossed = (list: string) => crossedSignals(parseThresholds(list), levels);
  t.same(crossed("nodefs.available<11%, memory.available<1Ki,imagefs.available<10%"), [
    "memory.available",
    "nodefs.available",
  ]);
  t.same(crossed(""), []);
  for (const bad of ["swap.available<1", "memory.available>1", "nodefs.available<101%", "memory.available<1XB"]) {
    t.throws(() => parseThresholds(bad), /use SIGNAL<QUANTITY/);
  }
  t.same(Object.fromEntries(reservedFlag("cpu=500m, memory=1Ki")), { cpu: 500, memory: 1024 });
  t.throws(() => reservedFlag("gpu=1"), /Use cpu, memory/);

  let pods = [
    needing("critical", {}, { priority: 2_000_000_000 }),
    needing("within", { memory: "200" }),
    needing("important", {}, { priority: 10 }),
    needing("slightly over", { memory: "90" }),
    needing("far over", { memory: "10" }),
  ];
  const order = [];
  for (let victim; (victim = chooseVictim(pods, "memory", () => 100)); pods = pods.toSpliced(pods.indexOf(victim), 1)) {
    order.push(victim.metadata?.uid);
  }
  t.same(order, ["far over", "slightly over", "important", "within"]);
  t.end();
});

t.test("credentials go only to their registry", async (t) => {
  const registries = [
    "https://index.docker.io/v1/",
    "reg.example",
    "reg.example/team",
    "*.wild.example",
    "reg.example:5000",
  ];
  const auths = Object.fromEntries(registries.map((username) => [username, { username, password: "p" }]));
  const users = (image: string) =>
    credentialsFor(image, utf8(JSON.stringify({ auths }))).map(({ username }) => username);
  t.same(users("busybox:1.0"), [registries[0]]);
  t.same(users("reg.example/team/app@sha256:00"), ["reg.example/team", "reg.example"]);
  t.same(users("reg.example/teammate:1"), ["reg.example"]);
  t.same(users("reg.example:5000/app"), ["reg.example:5000"]);
  t.same(users("a.wild.example/app"), ["*.wild.example"]);
  for (const image of ["a.b.wild.example/app", "reg.example.other/app", "reg-example.x/app"]) t.same(users(image), []);
  t.throws(() => credentialsFor("app", utf8("secret")), { message: "it is not a valid Docker configuration" });
  const roundTrip = fc.property(fc.string({ unit: "grapheme" }), (password) => {
    const auth = Buffer.from(`user:${password}`).toString("base64");
    return credentialsFor("a.b/c", utf8(JSON.stringify({ "a.b": { auth } })))[0]?.password === password;
  });
  await t.resolves(fc.assert(roundTrip, { seed: 19 }));
});

t.test("static pod manifests", (t) => {
  const manifest = (spec: string, name = "web") =>
    `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\nspec:\n  ${spec}\n`;
  const valid = manifest("containers:\n  - name: c\n    image: i\n    env:\n    resources: { limits: { cpu: 1 } }");
  const parsed = staticPod(utf8(valid), "n1");
  t.has(parsed, { metadata: { name: "web-n1", namespace: "default" }, spec: { nodeName: "n1" } });
  t.strictSame(parsed.spec?.containers[0], { name: "c", image: "i", resources: { limits: { cpu: "1" } } });
  const windows = `\uFEFF${valid.replaceAll("\n", "\r\n")}`;
  for (const file of [Buffer.from(windows), Buffer.from(windows, "utf16le")]) t.same(staticPod(file, "n1"), parsed);
  t.not(staticPod(utf8(valid), "n2").metadata?.uid, parsed.metadata?.uid);
  const invalid = {
    "kind Pod": "kind: Service",
    "spec.containers is required": manifest("containers: []"),
    "metadata.name": manifest("containers: [{ name: c, image: i }]", "../x"),
    "container name": manifest("containers: [{ name: ../c, image: i }]"),
    "imagee is not a known field": manifest("containers: [{ name: c, imagee: i }]"),
    "cannot use a service account": manifest(
      "containers: [{ name: c, image: i }]\n  volumes: [{ name: v, secret: {} }]",
    ),
  };
  for (const [message, text] of Object.entries(invalid))
    t.throws(() => staticPod(utf8(text), "n1"), new RegExp(message));
  t.end();
});

t.test("deferred resizes are granted by priority, QoS class and age, whichever pod asks first", (t) => {
  const admission = new PodAdmission({ node: () => node, freshNode: async () => node, allowedUnsafeSysctls: [] });
  const grown = (name: string, priority: number, qosClass: string): Pod => {
    const { spec, ...rest } = needing(name, { cpu: "1500m" });
    return { ...rest, spec: { containers: [], ...spec, priority }, status: { qosClass } };
  };
  const waiting = [
    grown("old", 0, "Burstable"),
    grown("young", 0, "Burstable"),
    grown("guaranteed", 0, "Guaranteed"),
    grown("important", 9, "Burstable"),
  ];
  const granted = (): Pod[] => waiting.toReversed().filter((pod) => admission.resize(pod) === undefined);
  admission.reserve(needing("holder", { cpu: "1500m" }));
  for (const pod of waiting) t.equal(admission.resize(pod)?.reason, "Deferred");
  const order: string[] = [];
  for (let holder = "holder"; waiting.length > 0; order.push(holder)) {
    admission.release(holder);
    admission.resize(waiting[1] ?? waiting[0] ?? {});
    const [next = {}] = granted();
    holder = next.metadata?.uid ?? "";
    waiting.splice(waiting.indexOf(next), 1);
  }
  t.same(order, ["important", "guaranteed", "old", "young"]);
  t.end();
});
