// /metrics/cadvisor from the kernel's files, on both versions of cgroups.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { KernelStats } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { CadvisorCollector, collectionCacheMs } from "../src/resources/cadvisor-collector.ts";

const identity = { uid: "1234-abcd", namespace: "shop", name: "web" };
const pod: Pod = { metadata: identity, spec: { containers: [{ name: "main", image: "web:1" }] } };
const container = { id: "c0ffee", pod: identity, name: "main", startedAtMs: 5_000, pid: 7 };
const common = {
  "proc/7/net/dev":
    "Inter-| Receive\n face |bytes\n    lo: 9 9 0 0 0 0 0 0 9 9 0 0 0 0 0 0\n  eth0: 100 10 1 2 0 0 0 0 200 20 3 4 0 0 0 0\n",
  "sys/dev/block/8:0/uevent": "MAJOR=8\nMINOR=0\nDEVNAME=sda\n",
};

const slice = "/kubepods.slice/kubepods-pod1234_abcd.slice";
const scope = `sys/fs/cgroup${slice}/cri-containerd-c0ffee.scope`;
const unified = {
  "sys/fs/cgroup/cgroup.controllers": "cpu memory io\n",
  "proc/7/cgroup": `0::${slice}/cri-containerd-c0ffee.scope/init.scope\n`,
  [`${scope}/cpu.stat`]:
    "usage_usec 1500000\nuser_usec 1000000\nsystem_usec 500000\nnr_periods 40\nnr_throttled 4\nthrottled_usec 250000\n",
  [`${scope}/cpu.max`]: "50000 100000\n",
  [`${scope}/memory.current`]: "9000\n",
  [`${scope}/memory.max`]: "max\n",
  [`${scope}/memory.stat`]: "inactive_anon 1\nanon 5000\nfile_mapped 7\nfile 3000\ninactive_file 1000\n",
  [`${scope}/io.stat`]: "8:0 rbytes=4096 wbytes=8192 rios=1 wios=2 dbytes=0 dios=0\n",
  [`sys/fs/cgroup${slice}/memory.current`]: "9500\n",
};

const path = "/kubepods/pod1234-abcd/c0ffee";
const legacy = {
  "proc/7/cgroup": `4:memory:${path}\n3:cpu,cpuacct:${path}\n2:blkio:${path}\n0::/\n`,
  [`sys/fs/cgroup/cpuacct${path}/cpuacct.usage`]: "1500000000\n",
  [`sys/fs/cgroup/cpuacct${path}/cpuacct.stat`]: "user 100\nsystem 50\n",
  [`sys/fs/cgroup/cpu${path}/cpu.stat`]: "nr_periods 40\nnr_throttled 4\nthrottled_time 250000000\n",
  [`sys/fs/cgroup/cpu${path}/cpu.cfs_quota_us`]: "50000\n",
  [`sys/fs/cgroup/memory${path}/memory.usage_in_bytes`]: "9000\n",
  [`sys/fs/cgroup/memory${path}/memory.limit_in_bytes`]: "9223372036854771712\n",
  [`sys/fs/cgroup/memory${path}/memory.stat`]:
    "rss 1\ntotal_cache 3000\ntotal_rss_huge 0\ntotal_rss 5000\ntotal_inactive_file 1000\n",
  [`sys/fs/cgroup/blkio${path}/blkio.throttle.io_serviced_recursive`]:
    "8:0 Read 1\n8:0 Write 2\n8:0 Total 3\nTotal 3\n",
  [`sys/fs/cgroup/blkio${path}/blkio.throttle.io_service_bytes_recursive`]: "8:0 Read 4096\n8:0 Write 8192\n",
  [`sys/fs/cgroup/memory${dirname(path)}/memory.usage_in_bytes`]: "9500\n",
};

function collectorOn(root: string, files: Readonly<Record<string, string>>, pods = [pod]) {
  for (const [name, content] of Object.entries({ ...common, ...files })) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), content);
  }
  const state = { lists: 0 };
  const processes = async () => {
    state.lists += 1;
    return [container];
  };
  const clock = new FakeClock(0);
  const kernel = new KernelStats({ root, platform: systemPlatform });
  return {
    clock,
    state,
    collector: new CadvisorCollector(systemPlatform, { runtime: { processes }, pods: () => pods, clock, kernel }),
  };
}

/** The values of one cgroup, by metric name without `container_`. */
function valuesOf(text: string, containerName: string): Record<string, number> {
  const lines = text.matchAll(
    new RegExp(`^container_(\\w+)\\{container="${containerName}".*pod="web".*} (\\S+)$`, "gm"),
  );
  return Object.fromEntries([...lines].map(([, name = "", value]) => [name, Number(value)]));
}

for (const [version, files] of Object.entries({ unified, legacy })) {
  t.test(`${version} cgroups`, async (t) => {
    const text = await collectorOn(t.testdir(), files).collector.text();
    const main = valuesOf(text, "main");
    t.has(main, {
      cpu_usage_seconds_total: 1.5,
      cpu_user_seconds_total: 1,
      cpu_system_seconds_total: 0.5,
      cpu_cfs_periods_total: 40,
      cpu_cfs_throttled_periods_total: 4,
      cpu_cfs_throttled_seconds_total: 0.25,
      spec_cpu_quota: 50_000,
      memory_working_set_bytes: 8_000,
      memory_rss: 5_000,
      memory_cache: 3_000,
      fs_reads_total: 1,
      fs_writes_total: 2,
      fs_reads_bytes_total: 4_096,
      fs_writes_bytes_total: 8_192,
      start_time_seconds: 5,
    });
    for (const absent of ["memory_swap", "spec_memory_limit_bytes", "network_receive_bytes_total"]) {
      t.equal(main[absent], undefined, absent);
    }
    t.has(valuesOf(text, ""), {
      memory_usage_bytes: 9_500,
      network_receive_bytes_total: 100,
      network_receive_packets_dropped_total: 2,
      network_transmit_packets_total: 20,
      network_transmit_errors_total: 3,
    });
    t.match(text, /image="web:1".*device="\/dev\/sda"/);
    t.notMatch(text, 'interface="lo"');
  });
}

t.test("another process that has the container's pid is not reported", async (t) => {
  const { collector } = collectorOn(t.testdir(), { ...unified, "proc/7/cgroup": "0::/system.slice/ssh.service\n" });
  t.notMatch(await collector.text(), 'pod="web"');
});

t.test("the host's traffic is not that of a hostNetwork pod", async (t) => {
  const { collector } = collectorOn(t.testdir(), unified, [{ ...pod, spec: { containers: [], hostNetwork: true } }]);
  t.notMatch(await collector.text(), "container_network");
});

t.test("scrapes share a collection", async (t) => {
  const { clock, state, collector } = collectorOn(t.testdir(), unified);
  t.equal(state.lists, 0);
  await Promise.all([collector.text(), collector.text()]);
  await collector.text();
  t.equal(state.lists, 1);
  clock.advance(collectionCacheMs);
  await collector.text();
  t.equal(state.lists, 2);
});
