// What makes a host that starts correctly unreliable or exposed. All results are warnings.
import { dirname, join } from "node:path";
import { hasWorker, hostPaths, managesNetwork, usesWireGuard, type HostOutline } from "@triarch/host-files";
import { tryCommand } from "@triarch/machine";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { deviceOf } from "../network/address-candidates.ts";
import { advisory, check, type Check } from "./check.ts";
import { checkSandboxImage } from "./cri-checks.ts";
import { checkFirewalld, checkUfw, type RunProgram } from "./network/firewall-checks.ts";
import { checkForeignRoutes } from "./network/foreign-routes.ts";
import { checkForwardRules } from "./network/forward-rules.ts";
import { checkNetworkManagers } from "./network/network-managers.ts";
import { checkOutgoingRules, checkProxyVariables } from "./network/outgoing-rules.ts";
import type { ProbeResults } from "./probe-results.ts";
import { checkRejectRules } from "./network/reject-rules.ts";
import { isUnrouted } from "../network/unrouted-ranges.ts";
import { checkImageDisk } from "./worker-checks.ts";

/** Private, shared, loopback and link-local ranges, and those for documentation and benchmarks. */
/** Every write to the store waits for one sync on a majority of the servers. */
const syncMedianMaxMs = 10;
const syncSamplesMax = 30;
const syncMeasurementMaxMs = 2_000;

export function programRunner(platform: Platform): RunProgram {
  return (program, args) => tryCommand(program, args, { env: { LC_ALL: "C" }, timeoutMs: 20_000, platform });
}

/** A host on a loopback address belongs to a cluster on one machine, to which none of this applies. */
export async function checkSurroundings(
  host: HostOutline,
  {
    platform,
    runProgram,
    isNew = false,
    probed = {},
  }: WithPlatform & {
    readonly runProgram?: RunProgram | undefined;
    readonly isNew?: boolean;
    readonly probed?: ProbeResults;
  },
): Promise<readonly Check[]> {
  if (host.address.startsWith("127.") || host.address === "::1") return [];
  const run = runProgram ?? programRunner(platform);
  const groups = await Promise.all([
    checkFirewalld(host, run, probed),
    checkUfw(host, run, probed),
    checkRejectRules(host, deviceOf({ interfaces: platform.os.networkInterfaces() }, host.address), run, probed),
    managesNetwork(host) ? checkForwardRules(host, run, probed) : [],
    managesNetwork(host) ? checkForeignRoutes(host, { isNew, run }) : [],
    managesNetwork(host) && probed.fromHost !== true ? checkOutgoingRules(host, run) : [],
    managesNetwork(host) && hasWorker(host) ? checkImageDisk(host, run) : [],
    checkSandboxImage(host),
    checkTimeSync(run),
    managesNetwork(host) ? checkNetworkManagers(run) : [],
  ]);
  return [checkAddressIsPrivate(host), ...checkProxyVariables(host, platform.process.env), ...groups.flat()];
}

function checkAddressIsPrivate({ address, settings }: HostOutline): Check {
  const isPrivate = isUnrouted(address) || usesWireGuard(settings);
  const problem = `${address} is a public address, and VXLAN is neither authenticated nor encrypted`;
  const remedy =
    "use --pod-routing wireguard, pass a private address as --bind-address, or allow the cluster's ports only from its hosts";
  return advisory(check("private address", isPrivate, problem, remedy));
}

async function checkTimeSync(run: RunProgram): Promise<readonly Check[]> {
  const { exitCode, stdout } = await run("timedatectl", ["show", "--property=NTPSynchronized", "--value"]);
  if (exitCode !== 0) return [];
  const remedy = "install chrony or systemd-timesyncd, and run `timedatectl set-ntp true`";
  return [advisory(check("clock", stdout.trim() === "yes", "the clock is not synchronized", remedy))];
}

/** Measures appends on the file system of the store, or of the nearest folder above it that exists. */
export async function checkDiskLatency(
  dataDir: string,
  {
    platform,
    measure,
  }: WithPlatform & { readonly measure?: ((folder: string) => Promise<readonly number[]>) | undefined },
): Promise<Check> {
  let folder = hostPaths(dataDir).store;
  while (!platform.files.existsSync(folder)) folder = dirname(folder);
  let samples: readonly number[];
  try {
    samples = (await (measure?.(folder) ?? measureSyncs(platform, folder))).toSorted((left, right) => left - right);
  } catch (error) {
    const problem = `cannot write in ${folder}: ${messageOf(error)}`;
    return advisory(check("fdatasync", false, problem, "use sudo, or choose another --data-dir"));
  }
  const medianMs = samples[samples.length >> 1] ?? 0;
  const detail = `an fdatasync in ${folder} takes ${medianMs.toFixed(1)} ms`;
  const remedy = `put the store on an SSD that other programs do not keep busy; it should take under ${syncMedianMaxMs} ms`;
  return { ...advisory(check("fdatasync", medianMs <= syncMedianMaxMs, detail, remedy)), detail };
}

async function measureSyncs(platform: Platform, folder: string): Promise<readonly number[]> {
  const path = join(folder, `.triarch-doctor-${platform.process.pid}`);
  await using file = await platform.files.open(path, "wx", 0o600);
  await platform.files.rm(path);
  const samples: number[] = [];
  const deadlineMs = platform.clock.monotonicMs() + syncMeasurementMaxMs;
  while (samples.length < syncSamplesMax && platform.clock.monotonicMs() < deadlineMs) {
    await file.write(Buffer.alloc(4096, 1));
    const startedAtMs = platform.clock.monotonicMs();
    await file.datasync();
    samples.push(platform.clock.monotonicMs() - startedAtMs);
  }
  return samples;
}
