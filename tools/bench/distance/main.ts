// Usage: main.ts ROUNDS SECONDS, in a new network namespace. It prints the trials as JSON.
import { assertDefined } from "@triarch/base";
import { SystemdLab } from "@triarch/lab";
import { siteNames, threeSites } from "../../../test/lab/three-sites.ts";
import { BenchCluster } from "../etcd/clusters.ts";
import { progress, short } from "../figures.ts";
import { runTrial, warmUp, type Trial } from "./trial.ts";

const [rounds = 1, seconds = 1] = process.argv.slice(2).map(Number);
/** etcd's tuning guide: a heartbeat about every longest round trip, and an election timeout of at least ten of them. */
const longestMs = Math.max(...threeSites.links.map(({ roundTripMs }) => roundTripMs));
const etcdFlags = [`--heartbeat-interval=${longestMs}`, `--election-timeout=${10 * longestMs}`];

// The members end with the lab.
await using lab = await SystemdLab.create({ ...threeSites, isRouter: true });
const hosts = siteNames.map((name) => ({ address: lab.site(name).address, enter: lab.site(name).router.enter }));
const ours = await BenchCluster.ours(lab.folder, 23_000, { hosts });
const peer = assertDefined(await BenchCluster.etcd(lab.folder, 24_000, { hosts, etcdFlags }), "etcd is on the PATH");
for (const cluster of [ours, peer]) await warmUp(cluster);
const trials: Trial[] = [];
for (let round = 0; round < rounds; round++) {
  for (const leader of siteNames) {
    const trial = await runTrial({ ours, peer, leader, site: lab.site(leader), writeMs: 1_000 * seconds });
    progress(`the loss of ${leader}: ${short(trial.ours.gapMs)} ms, and ${short(trial.peer.gapMs)} ms for etcd`);
    trials.push(trial);
  }
}
console.log(JSON.stringify(trials));
