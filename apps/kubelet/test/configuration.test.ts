// A KubeletConfiguration as values of the kubelet's flags.
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { kubeletFlagFields } from "@triarch/apimachinery";
import { completeFlags, kubeletCommand, type Options } from "../src/flags.ts";
import { reservedBy } from "../src/resources/eviction-plan.ts";

const header = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n";

async function read(...args: string[]) {
  const command = kubeletCommand(systemPlatform);
  for (const option of command.options) option.makeOptionMandatory(false);
  const warnings = await completeFlags(systemPlatform, command.parse(args, { from: "user" }));
  return { flags: command.opts<Options>(), warnings };
}

const readFile = (t: Test, content: string | Buffer) => read(`--config=${t.testdir({ "k.yaml": content })}/k.yaml`);

t.test("fields take effect, also from a file that Windows saved", async (t) => {
  const text = `\ufeff${header}containerLogMaxSize: 50Mi
imageGCHighThresholdPercent: 70
imageMaximumGCAge: 12h0m0s
runtimeRequestTimeout: 0s
mergeDefaultEvictionSettings: true
evictionHard: {imagefs.inodesFree: 10%, imagefs.available: 100%}
evictionSoft: {memory.available: 1Gi}
evictionSoftGracePeriod: {memory.available: 1m30s}
registerWithTaints: [{key: gpu, effect: NoSchedule}]
authentication: {anonymous: {enabled: false}}
failSwapOn: false
memoryReservationPolicy: None
port: 10250
`;
  const { flags } = await readFile(t, Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le"));
  t.hasStrict(flags, {
    containerLogMaxSize: 50 * 2 ** 20,
    imageGcHighThreshold: 70,
    imageMaximumGcAge: 12 * 3_600_000,
    registerWithTaints: [{ key: "gpu", effect: "NoSchedule" }],
  });
  t.same([flags.evictionSoftGracePeriod?.get("memory.available"), flags.runtimeRequestTimeout], [90_000, undefined]);
  const signals = ["imagefs.inodesFree", "imagefs.available", "nodefs.available"] as const;
  t.same(
    signals.map((signal) => reservedBy(flags.evictionHard ?? [], signal, 100)),
    [10, 0, 5],
  );
  const declared = kubeletCommand(systemPlatform).options.map((option) => option.name());
  t.same(
    [...kubeletFlagFields.values()].filter(([flag]) => !declared.includes(flag)),
    [],
    "each field has its flag",
  );
});

t.test("a flag ranks above drop-ins, the file and default flags, in that order", async (t) => {
  const folder = t.testdir({
    "k.yaml": `${header}maxPods: 1\npodPidsLimit: 1\nkubeReserved: {cpu: 1, pid: 1}`,
    "k.d": {
      "20.conf": `${header}podPidsLimit: 3`,
      "10.conf": `${header}podPidsLimit: 2\nkubeReserved: {pid: 2}`,
      "30.yaml": "x",
    },
  });
  const { flags, warnings } = await read(
    `--config=${folder}/k.yaml`,
    `--config-dir=${folder}/k.d`,
    "--max-pods=9",
    "--pod-max-pids=9",
    "--default-flags=pod-max-pids",
  );
  t.same(
    [flags.maxPods, flags.podMaxPids, Object.fromEntries(flags.kubeReserved ?? [])],
    ["9", 3, { cpu: 1_000, pid: 2 }],
  );
  t.match(warnings, [/30.yaml is not read/, /max-pods takes precedence over the field maxPods/]);
});

t.test("anything else is rejected by name", async (t) => {
  for (const [fields, message] of [
    ["maxPod: 1\nfeatureGates: {X: true}", /k.yaml: maxPod is not supported.*\n.*featureGates.X is not/],
    ["cpuManagerPolicy: static", /cpuManagerPolicy can only be none/],
    ["memoryReservationPolicy: TieredReservation", /memoryReservationPolicy can only be None/],
    ["memoryThrottlingFactor: 0.9", /memoryThrottlingFactor is not supported; .*memory.high/],
    ["port: 1", /port is not supported; .*--kubelet-port/],
    ["containerLogMaxFiles: 1", /containerLogMaxFiles is invalid. .*at least 2/],
    ["systemReserved: [cpu]", /systemReserved is invalid/],
    ["maxPods: many", /maxPods/],
    ["clusterDNS: [dns]", /clusterDNS/],
    ["evictionSoft: {memory.available: 1Gi}", /evictionSoftGracePeriod/],
    ["imageGCLowThresholdPercent: 90", /imageGCLowThresholdPercent/],
    ["shutdownGracePeriodCriticalPods: 9s", /at least as long/],
  ] as const)
    await t.rejects(readFile(t, header + fields), message);
  await t.rejects(readFile(t, "maxPods: 1"), /needs apiVersion/);
});
