// The WireGuard device, through `ip` and `wg`. A device that already has our name is used as it is, so a program such as
// wireguard-go can stand in for the kernel's module.
import type { Link } from "@triarch/cni";
import { CommandError, hostNames, outputOf, runCommand, tryCommand, type CommandResult } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { DevicePeer } from "./mesh-plan.ts";

const { wireGuard: device } = hostNames;
/** Routers forget a UDP flow after 30 s at the earliest. A new peer also gets its first handshake at once by it. */
const keepaliveSeconds = 25;
const removalsPerCommandMax = 200;
const commandTimeoutMs = 15_000;

export interface DeviceConfig {
  readonly privateKey: string;
  readonly port: number;
  readonly peers: readonly DevicePeer[];
}

export interface KernelPeer extends DevicePeer {
  readonly keepaliveSeconds: number;
  /** 0 before the first. */
  readonly handshakeAtMs: number;
}

export interface DeviceState extends DeviceConfig {
  readonly peers: readonly KernelPeer[];
}

/** Creates the link, and gives it its addresses. @throws CommandError */
export async function syncLink(
  platform: Platform,
  links: readonly Link[],
  { mtu, addresses }: { readonly mtu: number; readonly addresses: readonly string[] },
): Promise<void> {
  const link = links.find(({ name }) => name === device);
  const present = (link?.addresses ?? []).filter(({ ip }) => !ip.startsWith("fe80:"));
  const missing = addresses.filter((address) => !present.some(({ ip }) => ip === address));
  const commands = [
    ...(link === undefined ? [`link add ${device} type wireguard`] : []),
    ...(link?.mtu === mtu && link.isUp === true ? [] : [`link set ${device} mtu ${mtu} up`]),
    ...missing.map((ip) => `address replace ${ip} dev ${device}${ip.includes(":") ? " nodad" : ""}`),
    ...present.filter(({ ip }) => !addresses.includes(ip)).map(({ cidr }) => `address del ${cidr} dev ${device}`),
  ];
  if (commands.length > 0) await runCommand("ip", ["-batch", "-"], { input: `${commands.join("\n")}\n`, platform });
}

/** @throws CommandError */
export async function removeLink(platform: Platform, links: readonly Link[]): Promise<void> {
  if (links.some(({ name }) => name === device)) await runCommand("ip", ["link", "del", device], { platform });
}

/** @throws CommandError */
export async function readDevice(platform: Platform): Promise<DeviceState> {
  const args = ["show", device, "dump"];
  return parseDump(outputOf(`wg ${args.join(" ")}`, await tryWg(platform, args)));
}

/**
 * Node gives a child sockets as its input and output. Ubuntu's AppArmor profile for `wg` has no rule for writing to
 * them, and a socket cannot be opened as /dev/stdin. So all three are pipes. `sh` need not have `pipefail`.
 */
function tryWg(platform: Platform, args: readonly string[], input = ""): Promise<CommandResult> {
  const script = `exec 3>&1
    code=$({ { { cat | wg "$@" 3>&- 4>&-; echo $? >&4; } 2>&1 >&5 | cat >&2; } 5>&1 | cat >&3; } 4>&1)
    exit "\${code:-1}"`;
  return tryCommand("sh", ["-c", script, "sh", ...args], { input, timeoutMs: commandTimeoutMs, platform });
}

/** @throws CommandError */
async function changeDevice(platform: Platform, args: readonly string[], input?: string): Promise<void> {
  const result = await tryWg(platform, args, input);
  if (result.exitCode !== 0) throw new CommandError(`wg ${args.slice(0, 2).join(" ")}`, result);
}

/** The format is that of wg(8): a line for the device, and one for each peer, with tabs between the fields. */
export function parseDump(dump: string): DeviceState {
  const [own = [], ...rows] = dump
    .trim()
    .split("\n")
    .map((line) => line.split("\t"));
  const peers = rows.map(([publicKey = "", , endpoint = "", allowedIps = "", handshake, , , keepalive]) => ({
    publicKey,
    endpoint: endpoint === "(none)" ? undefined : endpoint,
    allowedIps: allowedIps === "(none)" ? [] : allowedIps.split(",").sort(),
    handshakeAtMs: Number(handshake) * 1000,
    keepaliveSeconds: Number(keepalive) || 0,
  }));
  return { privateKey: own[0] ?? "", port: Number(own[2]), peers };
}

/** Pure. A peer that is as it should be is not touched, and so keeps its session. */
export function planDevice(state: DeviceState, wanted: DeviceConfig): { config: string; removedKeys: string[] } {
  const wantedKeys = new Set(wanted.peers.map(({ publicKey }) => publicKey));
  const removed = state.peers.filter(({ publicKey }) => !wantedKeys.has(publicKey));
  const present = new Map(state.peers.map((peer) => [peer.publicKey, peer]));
  const own = [
    ...(state.privateKey === wanted.privateKey ? [] : [`PrivateKey = ${wanted.privateKey}`]),
    ...(state.port === wanted.port ? [] : [`ListenPort = ${wanted.port}`]),
  ];
  const sections = wanted.peers
    .filter((peer) => !isAsWanted(present.get(peer.publicKey), peer))
    .flatMap((peer) => {
      // An agent behind a router that has a new key is still where it last called from.
      const former = removed.find(({ allowedIps }) => allowedIps.join() === peer.allowedIps.join());
      const endpoint = peer.endpoint ?? former?.endpoint;
      return [
        "[Peer]",
        `PublicKey = ${peer.publicKey}`,
        `AllowedIPs = ${peer.allowedIps.join(",")}`,
        ...(endpoint === undefined ? [] : [`Endpoint = ${endpoint}`]),
        `PersistentKeepalive = ${keepaliveSeconds}`,
      ];
    });
  const config = own.length + sections.length === 0 ? "" : ["[Interface]", ...own, ...sections, ""].join("\n");
  return { config, removedKeys: removed.map(({ publicKey }) => publicKey) };
}

function isAsWanted(present: KernelPeer | undefined, wanted: DevicePeer): boolean {
  return (
    present?.keepaliveSeconds === keepaliveSeconds &&
    present.allowedIps.join() === wanted.allowedIps.join() &&
    (wanted.endpoint === undefined || wanted.endpoint === present.endpoint)
  );
}

/** @returns the state before the changes. @throws CommandError */
export async function syncDevice(platform: Platform, wanted: DeviceConfig): Promise<DeviceState> {
  const state = await readDevice(platform);
  const { config, removedKeys } = planDevice(state, wanted);
  // Removals come first, so that no other failure keeps a removed host in.
  for (let first = 0; first < removedKeys.length; first += removalsPerCommandMax) {
    const removals = removedKeys.slice(first, first + removalsPerCommandMax).flatMap((key) => ["peer", key, "remove"]);
    await changeDevice(platform, ["set", device, ...removals]);
  }
  // The private key must not be an argument.
  if (config !== "") await changeDevice(platform, ["addconf", device, "/dev/stdin"], config);
  return state;
}
