// Real connections from and to the network namespaces of this node's running pods. They create no link, address or rule,
// and each of their processes exits by itself.
import { once } from "node:events";
import { containsAddress } from "@triarch/apimachinery";
import { serviceAddress, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { NetworkReader } from "@triarch/machine";
import { knock } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { advisory, check, type Check } from "./check.ts";
import { programRunner } from "./environment-checks.ts";
import type { RunProgram } from "./network/firewall-checks.ts";
import { podBridge } from "../network/pod-bridge.ts";
import type { PodPaths } from "./probe-results.ts";

interface Pod {
  /** The option of nsenter. */
  readonly enter: string;
  readonly ip: string;
}

interface Target {
  readonly host: string;
  readonly port: number;
}

const inspectedPodsMax = 16;
const connectTimeoutMs = 2_000;
const listenTimeoutMs = 10_000;
const blockedExitCode = 20;

const connectScript = `const fail = () => process.exit(${blockedExitCode});
net.connect(Number(process.argv[2]), process.argv[1], () => process.exit(0))
  .on("error", fail).setTimeout(${connectTimeoutMs}, () => setImmediate(fail));`;
/** A closed port would not do, because a firewall's rejection looks the same. Its input ends if `doctor` is killed. */
const listenScript = `const server = net.createServer((socket) => socket.destroy());
server.listen(0, process.argv[1], () => process.stdout.write(String(server.address().port)));
process.stdin.on("close", () => process.exit(0)).resume();`;

const pathNames = [
  ["toServices", "from a pod to DNS and the API"],
  ["fromHost", "from this host to a pod"],
  ["betweenPods", "between two pods"],
] as const;

/** Needs root, and pods of the built-in network that no NetworkPolicy isolates. */
export async function probePods(platform: Platform, { settings }: HostOutline): Promise<PodPaths> {
  const run = programRunner(platform);
  const [podRange = ""] = typedSettings(settings).clusterCidr;
  const [first, second] = await findPods(run, podRange).catch(() => []);
  if (first === undefined) return {};
  const services = [
    { host: serviceAddress(settings, 10), port: 53 },
    { host: serviceAddress(settings, 1), port: 443 },
  ];
  const [reached, paths] = await Promise.all([
    Promise.all(services.map((target) => probeService(platform, first, target))),
    probeListener(platform, first, second),
  ]);
  if (reached.includes(false)) return { ...paths, toServices: false };
  return { ...paths, toServices: reached.includes(undefined) ? undefined : true };
}

/** @returns nothing if no probe was possible */
export function checkPodPaths(paths: PodPaths): Check[] {
  const namesOf = (result: boolean): string =>
    pathNames.flatMap(([path, name]) => (paths[path] === result ? [name] : [])).join(", ");
  const [working, broken] = [namesOf(true), namesOf(false)];
  const remedy = "allow the pod range in this host's firewall; `triarch doctor --cluster` tests with pods of its own";
  if (broken !== "") return [advisory(check("pod traffic", false, `connections fail ${broken}`, remedy))];
  return working === "" ? [] : [{ name: "pod traffic", result: "ok", detail: `connected ${working}` }];
}

/** @returns at most two */
async function findPods(run: RunProgram, podRange: string): Promise<Pod[]> {
  const ports = await new NetworkReader(run).links("master", podBridge);
  const listing = await run("lsns", ["--json", "--list", "--type=net", "--output=NETNSID,PID"]);
  const { namespaces } = JSON.parse(listing.stdout) as { namespaces: { netnsid: unknown; pid: number | null }[] };
  const policies = await run(podRange.includes(":") ? "ip6tables" : "iptables", ["-w", "-S", "TRIARCH-POLICY"]);
  const isolated = [...policies.stdout.matchAll(/(?<!!) -[sd] (\S+)/g)].map(([, range = ""]) => range);
  const pods: Pod[] = [];
  for (const { link_netnsid: id } of ports.slice(0, inspectedPodsMax)) {
    const pid = namespaces.find(({ netnsid }) => String(netnsid) === String(id))?.pid;
    if (!pid) continue;
    const enter = `--net=/proc/${pid}/ns/net`;
    const inside = new NetworkReader((program, args) => run("nsenter", [enter, program, ...args]));
    const addresses = (await inside.addresses().catch(() => [])).flatMap((link) => link.addr_info ?? []);
    const ip = addresses.find(({ local }) => containsAddress(podRange, local))?.local;
    if (ip !== undefined && !isolated.some((range) => containsAddress(range, ip))) pods.push({ enter, ip });
    if (pods.length === 2) break;
  }
  return pods;
}

/** A Service that the host does not reach either is down or turned off, which says nothing about the pods' path. */
async function probeService(platform: Platform, pod: Pod, target: Target): Promise<boolean | undefined> {
  if ((await knock(platform, target, connectTimeoutMs)) !== "open") return undefined;
  return connectFrom(platform, pod, target);
}

async function connectFrom(platform: Platform, { enter }: Pod, { host, port }: Target): Promise<boolean | undefined> {
  const args = [enter, process.execPath, "-e", connectScript, host, String(port)];
  const { exitCode } = await programRunner(platform)("nsenter", args);
  return exitCode === 0 || exitCode === blockedExitCode ? exitCode === 0 : undefined;
}

async function probeListener(platform: Platform, pod: Pod, client: Pod | undefined): Promise<PodPaths> {
  const listener = platform.programs.spawn("nsenter", [pod.enter, process.execPath, "-e", listenScript, pod.ip], {
    stdio: ["pipe", "pipe", "ignore"],
  });
  const closed = once(listener, "close").catch(() => undefined);
  try {
    const printed = once(listener.stdout, "data", { signal: platform.timers.timeout(listenTimeoutMs) });
    const port = await Promise.race([printed.then(String, () => undefined), closed.then(() => undefined)]);
    if (port === undefined) return {};
    const target = { host: pod.ip, port: Number(port) };
    const [knocked, betweenPods] = await Promise.all([
      knock(platform, target, connectTimeoutMs),
      client && connectFrom(platform, client, target),
    ]);
    return { fromHost: knocked === "open", betweenPods };
  } finally {
    listener.kill("SIGKILL");
    await closed;
  }
}
