// Benchmarks. Usage: npm run bench -- NAME [--rounds N] [--seconds S] [--only TEXT] [--json] [--save]
//   build-peers  builds etcd, etcdutl, etcd's benchmark, CoreDNS, Kubernetes' servers and its kubelet with Go. The benchmarks put them on their PATH
//   published [PART...]  runs and saves the benchmarks of docs/reference/performance.md; see publish/published-set.ts
//   peers   the store and the API beside etcd and kube-apiserver, loaded by etcd's `benchmark` and by `wrk`, which must be on
//           the PATH; and the floors that this machine sets. With --only client-go, informers and Lease renewals
//   wide    over a hundred operations of the API, kubectl, helm, the controllers, the store, DNS and streams beside their peers, small and
//           large: in a loop, on the first call and after BENCH_SILENCE_SECONDS (60). --only takes a regular expression for the rows
//   commands  triarch's own commands on the clusters of `wide`, such as a namespace restore
//   lone-put  the latency of one client's puts at the leader and at a follower, beside etcd and --baseline DIR
//   node    pod creation to Ready beside docker run; CPU of a kubelet with 50 idle pods
//   proxy   full sync and one endpoint change with 5,000 Services, beside the real kube-proxy
//   drills  write gap, election and takeover times of repeated single-fault drills on a hollow cluster
//   machine-loss  the times of that drill on three installed servers with Docker; with --baseline DIR, in turns with that checkout
//   distance      write latency and the gap after the loss of a site, at three sites of the lab, beside etcd
//   postgresql, replicated-storage  the outage of those guides' applications after the loss of a machine, in the lab
//   forecast      that command with 10 and 100 hollow nodes (--only NODES) and 30 pods on each
//   virtual-ip    server-loss of the virtual IP's holder among three installed servers, seen through that address
//   footprint  start time and idle memory of the default cluster, beside the checkout named by --baseline DIR
//   regression  CPU for fixed work, of this checkout or --checkout DIR beside --baseline DIR. --only takes a list; the default
//               is rest,start,get,create,lease,informer, and there are also installed-rest,lone-create,store-get,store-put.
//               --plant PERCENT gives the checkout that many more requests than are counted
//   member-start   a killed member's start with 100,000 and 1,000,000 keys (--only KEYS), beside etcd
//   large-cluster  takeover and an API server's restart with 1,000 hollow nodes (--only NODES) and ten pods on each
//   restore      snapshot file to serving API with 100,000 and 1,000,000 objects (--only OBJECTS), beside etcd and kube-apiserver
//   rebuild      three installed servers from a backup of 2,000 objects (--only OBJECTS), beside --baseline DIR
//   start        the installed `triarch api`, `--version`, `completion` and `status`, beside --baseline DIR
//   backup       the cost and the lag of continuous backup, and the speed of its replay
//   volumes      PostgreSQL in a pool beside a plain directory, pauses, and backups beside restic. --only takes a list of
//                speed, database and files, which are the default, of standby, and of large-database, large-files and large-standby
//   memory       a server's resident memory per stored byte, after writing and after a restart
//   tenants      each process's memory while tenants come and go, and after a rest; with --only peer, beside Kubernetes.
//                tenants.ts lists the variables that size it
//   controllers  pods created and collected per second, CPU and memory, beside kube-controller-manager if on the PATH
//   scheduler    pods bound per second, CPU and memory, beside Kubernetes if on the PATH
//   devices      pods with ResourceClaims bound per second, beside kube-scheduler, which it builds with Go. With --baseline DIR,
//                pods without claims beside that checkout
//   envtest      start and stop of envtest's control plane, beside kube-apiserver and etcd from the PATH or conda-forge
//   idle         CPU, wake-ups, disk writes and memory at rest, beside Kubernetes and etcd if on the PATH; 30 s a round;
//                with --only installed, those of the install guide's cluster
//   wireguard    CPU at rest of three servers with WireGuard, beside three without it; 30 s a round
// Each figure is a median of the rounds. Machines are shared and noisy: compare only within one run.
// --save adds the values of the rounds to a file in results/, which keeps the last three runs of the same command.
import { parseArgs } from "node:util";
import { benchControllers } from "./controllers/bench-controllers.ts";
import { benchDistance } from "./distance/bench-distance.ts";
import { benchDrills } from "./drills.ts";
import { benchEnvtest } from "./envtest.ts";
import { benchFootprint } from "./footprint.ts";
import { benchForecast } from "./forecast.ts";
import { benchIdle } from "./idle.ts";
import { benchMachineLoss } from "./machine-loss.ts";
import { benchNode } from "./node/bench-node.ts";
import type { Outcome } from "./outcome.ts";
import { buildPeers, putPeersOnPath } from "./peer-programs.ts";
import { benchPeers } from "./peers/bench-peers.ts";
import { benchLonePut } from "./peers/lone-put.ts";
import { benchPostgresql, benchReplicatedStorage } from "./recipes.ts";
import { benchProxy } from "./proxy/bench-proxy.ts";
import { parts, type Part } from "./publish/published-set.ts";
import { runAndSave } from "./publish/record.ts";
import { runPublished } from "./publish/run-published.ts";
import type { Invocation } from "./publish/saved-runs.ts";
import { benchLargeCluster } from "./recovery/large-cluster.ts";
import { benchMemberStart } from "./recovery/member-start.ts";
import { benchRegression } from "./regression/bench-regression.ts";
import { benchBackup } from "./restore/bench-backup.ts";
import { benchMemory } from "./restore/bench-memory.ts";
import { benchRestore } from "./restore/bench-restore.ts";
import { benchDevices } from "./scheduler/bench-devices.ts";
import { benchScheduler } from "./scheduler/bench-scheduler.ts";
import { benchRebuild } from "./start/bench-rebuild.ts";
import { benchStart } from "./start/bench-start.ts";
import { benchTenants } from "./tenants.ts";
import { benchVirtualIp } from "./virtual-ip.ts";
import { benchVolumes } from "./volumes/bench-volumes.ts";
import { benchCommands } from "./wide/bench-commands.ts";
import { benchWide } from "./wide/bench-wide.ts";
import { benchWireGuard } from "./wireguard.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string" },
    seconds: { type: "string" },
    only: { type: "string" },
    baseline: { type: "string" },
    checkout: { type: "string" },
    plant: { type: "string", default: "0" },
    json: { type: "boolean", default: false },
    save: { type: "boolean", default: false },
  },
});

const options = {
  rounds: positive("--rounds", values.rounds ?? "5"),
  seconds: positive("--seconds", values.seconds ?? "3"),
  only: values.only,
  json: values.json,
};

const savable: Readonly<Record<string, () => Promise<Outcome>>> = {
  backup: () => benchBackup(options),
  controllers: () => benchControllers(options),
  drills: () => benchDrills(options),
  envtest: () => benchEnvtest(options),
  forecast: () => benchForecast(options),
  idle: () => benchIdle(options),
  "large-cluster": () => benchLargeCluster(options),
  "machine-loss": () => benchMachineLoss({ ...options, baseline: values.baseline }),
  "member-start": () => benchMemberStart(options),
  memory: () => benchMemory(options),
  node: () => benchNode(options),
  peers: () => benchPeers(options),
  postgresql: () => benchPostgresql(options),
  "replicated-storage": () => benchReplicatedStorage(options),
  restore: () => benchRestore(options),
  scheduler: () => benchScheduler(options),
  "virtual-ip": () => benchVirtualIp(options),
};

const others: Readonly<Record<string, () => Promise<string> | string>> = {
  "build-peers": () => buildPeers(options),
  commands: () => benchCommands(),
  distance: () => benchDistance(options),
  devices: () => benchDevices({ ...options, baseline: values.baseline }),
  footprint: () => benchFootprint({ ...options, baseline: values.baseline }),
  start: () => benchStart({ ...options, baseline: values.baseline }),
  rebuild: () => benchRebuild({ ...options, baseline: values.baseline }),
  tenants: () => benchTenants({ ...options, checkout: values.checkout }),
  volumes: () => benchVolumes(options),
  wide: () => benchWide(options),
  wireguard: () => benchWireGuard(options),
  "lone-put": () => benchLonePut({ ...options, baseline: values.baseline }),
  proxy: () => benchProxy(options),
  published: () => measurePublished(positionals.slice(1)),
  regression: () =>
    benchRegression({
      ...options,
      baseline: values.baseline,
      checkout: values.checkout,
      plantedPercent: positive("--plant", values.plant),
    }),
};

const [name = ""] = positionals;
const [benchmark, other] = [savable[name], others[name]];
putPeersOnPath();
if (benchmark !== undefined) {
  if (values.save) await runAndSave(invocation(), benchmark);
  else console.log((await benchmark()).text);
} else if (other === undefined) {
  reject(
    `which benchmark? one of: ${Object.keys({ ...savable, ...others })
      .sort()
      .join(", ")}`,
  );
} else if (values.save) {
  reject(`--save works only with: ${Object.keys(savable).join(", ")}`);
} else {
  console.log(await other());
}

function invocation(): Invocation {
  const { only, rounds, seconds } = values;
  const sizes = ["BENCH_NODES", "BENCH_PODS"].flatMap((variable) => {
    const size = process.env[variable];
    return size === undefined ? [] : [[variable, size] as const];
  });
  return { name, only, rounds, seconds, env: Object.fromEntries(sizes) };
}

function measurePublished(named: readonly string[]): string {
  const isPart = (text: string): text is Part => parts.some((part) => part === text);
  const hasOptions = [values.only, values.rounds, values.seconds].some((value) => value !== undefined);
  if (hasOptions || !named.every(isPart)) reject(`published takes no options, only some of: ${parts.join(" ")}`);
  const { text, hasFailed } = runPublished(named.length === 0 ? parts : named);
  if (hasFailed) process.exitCode = 1;
  return text;
}

function positive(option: string, text: string): number {
  const value = Number(text);
  return Number.isFinite(value) && value >= 0 ? value : reject(`${option} ${text}: must be a number of 0 or more`);
}

function reject(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}
