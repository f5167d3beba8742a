// Runs inside a network namespace that stands for a node; PODS names namespaces that stand for pods. Prints one JSON line
// per check.
import { mkdir, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { AddressReservations, PodNetwork, type PodNetworkRequest } from "@triarch/cni";
import { runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const stateDir = process.env["STATE_DIR"] ?? "";
const [first = "", second = ""] = (process.env["PODS"] ?? "").split(",");
const podCidr = "10.97.5.0/24";

function check(name: string, ok: boolean, detail: unknown = ""): void {
  process.stdout.write(`${JSON.stringify({ name, ok, detail: ok ? "" : detail })}\n`);
}

const request = (netns: string, ports: PodNetworkRequest["portMappings"] = []): PodNetworkRequest => ({
  containerId: `container-${netns}`,
  netns: `/run/netns/${netns}`,
  podNamespace: "default",
  podName: netns,
  portMappings: ports,
});
const inPod = (netns: string, ...command: string[]): ReturnType<typeof tryCommand> =>
  tryCommand("ip", ["netns", "exec", netns, ...command], { platform });

const network = new PodNetwork({ stateDir });
const one = await network.add(podCidr, request(first));
const two = await network.add(podCidr, request(second, [{ hostPort: 18080, containerPort: 8080, protocol: "tcp" }]));
check(
  "pods get different addresses of the network",
  one.startsWith("10.97.5.") && two.startsWith("10.97.5.") && one !== two,
  [one, two],
);
const links = (await inPod(first, "ip", "-o", "addr")).stdout;
check("a pod has eth0 and a loopback that is up", links.includes(`${one}/24`) && links.includes("127.0.0.1/8"), links);
const route = (await inPod(first, "ip", "route")).stdout;
check("the node is its default gateway", route.includes("default via 10.97.5.1"), route);
const ping = await inPod(first, "busybox", "ping", "-c", "1", "-W", "3", two);
check("pods reach each other", ping.exitCode === 0, ping);
const fromNode = await tryCommand("busybox", ["ping", "-c", "1", "-W", "3", one], { platform });
check("the node reaches its pods", fromNode.exitCode === 0, fromNode);
await network.check(`container-${first}`);
check("CHECK finds all as it was made", true);
await inPod(first, "ip", "addr", "flush", "dev", "eth0");
const broken = await network.check(`container-${first}`).then(
  () => "",
  (error: unknown) => String(error),
);
check("CHECK notices an address that is gone", broken.includes("CNI plugin"), broken);
const rules = await runCommand("iptables", ["-t", "nat", "-S"], { platform });
check("a host port leads to the pod", rules.includes(`${two}:8080`) && rules.includes("18080"), rules);
check(
  "another instance knows the addresses",
  (await new PodNetwork({ stateDir }).address(`container-${first}`)) === one,
);
check("no address is known for others", (await network.address("none")) === undefined);

await network.remove(`container-${first}`);
await network.remove(`container-${first}`);
await new PodNetwork({ stateDir }).remove(`container-${second}`);
const after = await runCommand("iptables", ["-t", "nat", "-S"], { platform });
check("rules of host ports go with the pod", !after.includes(two), after);
const kept = (await readdir(join(stateDir, "addresses/triarch"))).filter((name) => name.startsWith("10."));
const results = await readdir(join(stateDir, "results"));
check("addresses are free again and nothing is kept", kept.length === 0 && results.length === 0, [kept, results]);
const veth = await runCommand("ip", ["-o", "link", "show", "type", "veth"], { platform });
check("no interface is left", veth.trim() === "", veth);
const failed = await network.add("10.97.5.0/33", request(first)).then(
  () => "",
  (error: unknown) => String(error),
);
const leftover = await readdir(join(stateDir, "results"));
check("a failed ADD leaves nothing", failed.includes("CNI plugin bridge ADD") && leftover.length === 0, [
  failed,
  leftover,
]);

// The link stands for /proc/PID/ns/net, whose pid is then reused by a process of the second pod.
const link = join(stateDir, "netns");
await symlink(`/run/netns/${first}`, link);
const stale = await network.add(podCidr, { ...request(first), netns: link });
await network.add(podCidr, request(second));
await rm(link);
await symlink(`/run/netns/${second}`, link);
await network.collect();
check(
  "DEL spares a namespace behind a reused path",
  (await inPod(second, "ip", "link", "show", "eth0")).exitCode === 0,
);
const reserved = (await readdir(join(stateDir, "addresses/triarch"))).filter((name) => name.startsWith("10."));
check("only the stale address is released", reserved.length === 1 && reserved[0] !== stale, reserved);
await network.remove(`container-${second}`);

const reservations = new AddressReservations(platform, stateDir);
const withheld = Array.from({ length: 98 }, (_, i) => `10.97.5.${i + 2}`);
await reservations.withhold(new Set(withheld));
const beyond = await network.add(podCidr, request(second));
check("host-local skips withheld addresses", beyond === "10.97.5.100", beyond);
await reservations.withhold(new Set());
const left = await reservations.list();
check("only a sandbox's address stays reserved", left.join() === beyond, left);
await reservations.withhold(new Set(withheld));
await network.remove(`container-${second}`);

const published = join(stateDir, "net.d/00-triarch.conflist");
const list = JSON.parse(await readFile(published, "utf8")) as { plugins: object[] };
list.plugins.push({ type: "tuning", mtu: 1280, dataDir: stateDir });
await writeFile(published, JSON.stringify(list));
await new PodNetwork({ stateDir }).add(podCidr, request(second));
const chained = (await inPod(second, "ip", "link", "show", "eth0")).stdout;
check("a plugin that is chained to the built-in list runs", chained.includes("mtu 1280"), chained);
await network.remove(`container-${second}`);

const confDir = join(stateDir, "provider");
const ptp = { type: "ptp", capabilities: { ipRanges: true }, ipam: { type: "host-local", dataDir: stateDir } };
await mkdir(confDir);
await writeFile(
  join(confDir, "10-other.conflist"),
  `\ufeff${JSON.stringify({ cniVersion: "0.4.0", name: "other", plugins: [ptp, { type: "tuning", mtu: 1300, dataDir: stateDir }] })}`,
);
const thirdParty = new PodNetwork({ stateDir, confDir });
await thirdParty.add("10.97.6.0/24", request(second));
const configured = (await inPod(second, "ip", "addr", "show", "eth0")).stdout;
check("a third-party list runs in order", /mtu 1300.*10\.97\.6\.2/s.test(configured), configured);
await rm(confDir, { recursive: true });
await thirdParty.remove(`container-${second}`);
check("DEL uses the list that ADD used", (await inPod(second, "ip", "link", "show", "eth0")).exitCode !== 0);
