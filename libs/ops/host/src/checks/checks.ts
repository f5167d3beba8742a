// Checks of a machine before it runs a server or an agent. `triarch doctor` prints them, and a start requires them.
import { release } from "node:os";
import { dirname } from "node:path";
import { containsAddress } from "@triarch/apimachinery";
import {
  bindAddress,
  hasWorker,
  isFree,
  managesNetwork,
  mayBeBehindNat,
  supervisorPort,
  type HostOutline,
} from "@triarch/host-files";
import { clusterNetworks, typedSettings } from "@triarch/plans";
import { bytesText, OperationError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { addressCandidates, type NetworkState } from "../network/address-candidates.ts";
import { checkCgroupControllers } from "./cgroup-checks.ts";
import { advisory, check, type Check } from "./check.ts";
import { checkCriRuntime } from "./cri-checks.ts";
import { hasModule, modulesRemedy } from "./kernel-features.ts";
import { checkWireGuard } from "./wireguard-checks.ts";
import { checkDockerEngine, checkPackages, checkRouteToPods } from "./worker-checks.ts";

export { isOwnAddress, modulesRemedy } from "./kernel-features.ts";

/** The addresses belong to this machine and the ports are free. */
export async function checkPorts(host: HostOutline, { platform }: WithPlatform): Promise<readonly Check[]> {
  const bind = bindAddress(host);
  const { port: apiPort, etcdPort, peerPort, kubeletPort } = typedSettings(host.settings);
  const serverPorts =
    host.role === "server" ? Object.entries({ port: apiPort, "etcd-port": etcdPort, "peer-port": peerPort }) : [];
  // The supervisor has not put an address behind NAT on the loopback interface yet.
  const kubeletAddress = mayBeBehindNat(host.settings) ? bind : host.address;
  const wanted = [
    ...serverPorts.map(([flag, port]) => ({ flag, address: bind, port })),
    ...[supervisorPort(host) ?? []].flat().map((port) => ({ flag: "port", address: bind, port })),
    ...(hasWorker(host) ? [{ flag: "kubelet-port", address: kubeletAddress, port: kubeletPort }] : []),
  ];
  const checks: Check[] = [];
  for (const [i, { flag, address, port }] of wanted.entries()) {
    const free = await isFree(port, { host: address, platform }).catch(() => undefined);
    if (free === undefined)
      return [
        check(
          "address",
          false,
          `${address} is not an address of this host`,
          "correct --bind-address or --advertise-address; an address that NAT forwards to this host belongs in --tls-san, or needs --private-address and pod-routing wireguard",
        ),
      ];
    const isUnique = wanted.findIndex((other) => other.port === port) === i;
    checks.push(
      check(
        `port ${port}`,
        free && isUnique,
        `port ${port} on ${address} is in use`,
        `stop the program that listens there, or change --${flag}`,
      ),
    );
  }
  return checks;
}

/** Disk space, network ranges, privileges, programs and kernel features. Changes nothing but may load kernel modules. */
export async function checkSystem(
  host: HostOutline,
  dataDir: string,
  { platform }: WithPlatform,
): Promise<readonly Check[]> {
  const checks = [await checkDisk(platform, dataDir), ...checkRanges(host)];
  if (!managesNetwork(host)) return checks;
  checks.push(...checkRouteToPods(host));
  const isRoot = process.platform === "linux" && platform.process.getuid?.() === 0;
  checks.push(check("root on Linux", isRoot, "the pod network needs root on Linux", "use sudo, or --runtime hollow"));
  if (!isRoot) return checks;
  const packages = await checkPackages(platform, host);
  checks.push(...packages);
  if (packages.some(({ result }) => result === "failed")) return checks;
  checks.push(...(await checkModules(host, { platform })), ...(await checkWireGuard(platform, host)));
  if (hasWorker(host)) checks.push(...(await checkCgroupControllers(platform.files)));
  if (hasWorker(host) && typedSettings(host.settings).runtime === "docker")
    checks.push(await checkDockerEngine({ platform }));
  if (hasWorker(host) && typedSettings(host.settings).runtime === "cri")
    checks.push(...(await checkCriRuntime(platform, host)));
  return checks;
}

/**
 * VXLAN is required only if it is forced: nodes on one subnet do not use it. xt_comment stands for the matches of the rules
 * of Services, without which a host still starts.
 */
export async function checkModules(
  host: HostOutline,
  { platform, probe }: WithPlatform & { readonly probe?: ((name: string) => Promise<boolean>) | undefined },
): Promise<readonly Check[]> {
  const isAvailable = probe ?? ((name) => hasModule(platform, name));
  const routing = typedSettings(host.settings).podRouting;
  const modules = [
    ...(hasWorker(host) ? ["veth", "bridge", "br_netfilter"] : []),
    "nf_conntrack",
    "xt_comment",
    ...(routing === "direct" || routing === "wireguard" ? [] : ["vxlan"]),
  ];
  return Promise.all(
    modules.map(async (name) => {
      const checked = check(
        `module ${name}`,
        await isAvailable(name),
        `the kernel module ${name} is missing`,
        modulesRemedy(release()),
      );
      return name === "xt_comment" || (name === "vxlan" && routing !== "vxlan") ? advisory(checked) : checked;
    }),
  );
}

function checkRanges({ address, settings }: HostOutline): Check[] {
  return clusterNetworks(settings).map(({ name, cidrs }) => {
    const overlaps = cidrs.some((cidr) => containsAddress(cidr, address));
    return check(
      name,
      !overlaps,
      `this host's address ${address} is inside --${name}`,
      "choose a range that the hosts do not use",
    );
  });
}

async function checkDisk(platform: Platform, folder: string): Promise<Check> {
  if (!platform.files.existsSync(folder)) return checkDisk(platform, dirname(folder));
  const { bavail, bsize } = await platform.files.statfs(folder);
  return advisory(
    check(
      "disk space",
      bavail * bsize >= 2 ** 30,
      `only ${bytesText(bavail * bsize)} is free in ${folder}`,
      "free space, or choose another --data-dir",
    ),
  );
}

/** @param virtualIp is left out, because it is not this machine's own */
export async function readNetworkState(platform: Platform, virtualIp?: string): Promise<NetworkState> {
  const read = (name: string): Promise<string> => platform.files.readFile(`/proc/net/${name}`, "utf8").catch(() => "");
  const [routes, routes6, addresses6] = await Promise.all([read("route"), read("ipv6_route"), read("if_inet6")]);
  const interfaces = Object.fromEntries(
    Object.entries(platform.os.networkInterfaces()).map(([name, infos]) => [
      name,
      infos?.filter(({ address }) => address !== virtualIp),
    ]),
  );
  return { interfaces, routes, routes6, addresses6 };
}

/** The address of the interface with the default route, else the only address. IPv4 is preferred. */
export async function detectAddress(platform: Platform, virtualIp?: string): Promise<string> {
  const candidates = addressCandidates(await readNetworkState(platform, virtualIp));
  if (candidates[0] !== undefined && candidates.length === 1) return candidates[0];
  const message = `cannot choose this host's address (found: ${candidates.join(", ") || "none"})`;
  throw new OperationError("hostCheckFailed", message, { remedy: "pass --advertise-address" });
}
