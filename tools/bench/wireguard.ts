// What WireGuard costs at rest. Two clusters of three servers with pods run side by side in the lab, one with it and one
// with the default routing, and are measured in the same windows. The time of the programs that triarch starts counts too.
import { setTimeout as delay } from "node:timers/promises";
import { SystemdLab } from "@triarch/lab";
import { HostLab } from "../../test/lab/host-lab.ts";
import type { LabHost } from "../../test/lab/lab-host.ts";
import { startProbePods, startWireGuardGo, wireGuardShape } from "../../test/lab/wireguard.ts";
import { median, progress } from "./figures.ts";

const settleMs = 60_000;
const windowMs = 30_000;
const units = { triarch: "triarch-server", "wireguard-go": "wireguard-go" } as const;

type Usage = Record<keyof typeof units, number>;

export async function benchWireGuard({ rounds }: { readonly rounds: number }): Promise<string> {
  await using lab = await SystemdLab.create();
  const hosts = new HostLab(lab);
  const plain = await startCluster(hosts, 1, "auto");
  const encrypted = await startCluster(hosts, 2, "wireguard");
  await delay(settleMs);
  const windows: (readonly [Usage, Usage])[] = [];
  for (let round = 0; round < rounds; round++) {
    windows.push(await Promise.all([measure(plain), measure(encrypted)]));
    progress(JSON.stringify(windows.at(-1)));
  }
  const ratios = windows.map(([without, withIt]) => withIt.triarch / without.triarch);
  const figure = (values: readonly number[], digits: number): string =>
    `${median(values).toFixed(digits)} (${Math.min(...values).toFixed(digits)} to ${Math.max(...values).toFixed(digits)})`;
  return [
    "CPU of one server at rest, in ms a second",
    `triarch with auto:       ${figure(
      windows.map(([without]) => without.triarch),
      1,
    )}`,
    `triarch with wireguard:  ${figure(
      windows.map(([, withIt]) => withIt.triarch),
      1,
    )}`,
    `ratio:                   ${figure(ratios, 2)}`,
    `wireguard-go:            ${figure(
      windows.map(([, withIt]) => withIt["wireguard-go"]),
      1,
    )}`,
  ].join("\n");
}

async function startCluster(lab: HostLab, number: number, routing: string): Promise<readonly LabHost[]> {
  const add = (index: number): Promise<LabHost> =>
    lab.addHost(`c${number}s${index}`, `192.0.2.${number}${index}`, wireGuardShape);
  const servers = [await add(1), await add(2), await add(3)] as const;
  const [first, ...others] = servers;
  for (const server of servers) await server.run(startWireGuardGo);
  await first.run(
    `triarch service install server --cluster-init --worker --node-failover 10s --pod-routing ${routing}`,
  );
  const token = await first.triarch("token", "create", "--role", "server");
  for (const server of others)
    await server.triarch("service", "install", "server", "--worker", "--join", first.url, "--token", token);
  await startProbePods(
    first,
    servers.map(({ name }) => name),
  );
  return servers;
}

/** @returns the mean of the servers, in ms a second */
async function measure(servers: readonly LabHost[]): Promise<Usage> {
  const read = async (unit: string): Promise<number> => {
    const script = `cat /sys/fs/cgroup/system.slice/${unit}*.service/cpu.stat | awk '/^usage_usec/ { sum += $2 } END { printf "%.0f", sum }'`;
    const values = await Promise.all(servers.map(async (server) => Number(await server.run(script))));
    return values.reduce((sum, microseconds) => sum + microseconds, 0) / 1_000 / servers.length;
  };
  const rate = async (unit: string): Promise<number> => {
    const [before, startedAtMs] = [await read(unit), performance.now()];
    await delay(windowMs);
    return ((await read(unit)) - before) / ((performance.now() - startedAtMs) / 1_000);
  };
  const [triarch, wireGuardGo] = await Promise.all([rate(units.triarch), rate(units["wireguard-go"])]);
  return { triarch, "wireguard-go": wireGuardGo };
}
