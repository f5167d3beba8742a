// Probes of pods. They go to ports that a pod has no reason to open, so its kernel responds and no process wakes up.
import { connect } from "node:net";
import type { Platform } from "@triarch/platform";
import { containsAddress, familyOf } from "@triarch/packet-rules";
import type { ClusterView } from "../cluster-state.ts";
import { isPlainIp } from "../flags.ts";

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** For a network that filters the health port. */
const discardPort = 9;
/** The last two are the errors of `blackhole` and `prohibit` routes. */
const unreachableCodes = ["EHOSTUNREACH", "EHOSTDOWN", "ENETUNREACH", "ETIMEDOUT", "EINVAL", "EACCES"];

export function targetsAt(ips: readonly string[], healthzPort: number): Target[] {
  return ips.flatMap((host) => [healthzPort, discardPort].map((port) => ({ host, port })));
}

/** The bridge's address, which is the second of a canonical pod range. */
export function gatewayOf(cidr: string): string {
  const [first = ""] = cidr.split("/");
  const radix = familyOf(cidr) === "IPv4" ? 10 : 16;
  return first.replace(/[\da-f]*$/, (last) => (parseInt(last || "0", radix) + 1).toString(radix));
}

/** A node's endpoints in its pod range, ready ones first. The others count because a broken bridge makes pods unready. */
export function podAddresses({ slices }: Pick<ClusterView, "slices">, node: string, cidr: string): string[] {
  const ips = slices
    .byIndex("node", node)
    .flatMap(({ endpoints }) => endpoints?.filter(({ nodeName }) => nodeName === node) ?? [])
    .sort((left, right) => Number(left.conditions?.ready === false) - Number(right.conditions?.ready === false))
    .flatMap(({ addresses }) => addresses ?? []);
  return [...new Set(ips)].filter((ip) => isPlainIp(ip) && containsAddress(cidr, ip) && ip !== gatewayOf(cidr));
}

/**
 * @param source used if this host holds it. With the gateway address, the response takes the route that pods depend on.
 * @returns the first target that responds, or undefined if none does
 * @throws if this host cannot probe, as when it is out of sockets
 */
export function firstResponding(
  platform: Pick<Platform, "timers">,
  targets: readonly Target[],
  timeoutMs: number,
  source?: string,
): Promise<Target | undefined> {
  return new Promise((resolve, reject) => {
    const knocks = targets.map(async (target) => {
      if (await responds(platform, target, timeoutMs, source)) resolve(target);
    });
    Promise.all(knocks).then(() => resolve(undefined), reject);
  });
}

async function responds(
  { timers }: Pick<Platform, "timers">,
  target: Target,
  timeoutMs: number,
  source?: string,
): Promise<boolean> {
  const socket = connect(source === undefined ? target : { ...target, localAddress: source });
  const { promise, resolve } = Promise.withResolvers<string>();
  // After a pause of this process, the timer fires before the response that is waiting is read.
  const timer = timers.after(timeoutMs, () => void timers.nextTurn().then(() => resolve("ETIMEDOUT"))).unref();
  socket.unref().once("connect", () => resolve("open"));
  socket.on("error", ({ code = "" }: NodeJS.ErrnoException) => resolve(code));
  const outcome = await promise;
  timer.cancel();
  socket.destroy();
  if (["open", "ECONNREFUSED", "ECONNRESET"].includes(outcome)) return true;
  if (unreachableCodes.includes(outcome)) return false;
  if (outcome === "EADDRNOTAVAIL" && source !== undefined) return responds({ timers }, target, timeoutMs);
  throw new Error(`cannot probe ${target.host}: ${outcome}`);
}
