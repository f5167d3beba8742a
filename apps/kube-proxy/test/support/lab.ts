// Hosts and pods as network namespaces. The test's own namespace is the router between two subnets, and runs the API.
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { commandPath, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import type { PeerRequest } from "./peer.ts";

const deadlineMs = 90_000;

export const proxyProgram = fileURLToPath(new URL("../../src/main.ts", import.meta.url));
export const attachProgram = fileURLToPath(new URL("attach-pod.ts", import.meta.url));

/** Runs a test program in new network, mount and pid namespaces, so that it can reach and leave behind nothing. */
export function runIsolated(program: URL): void {
  if (process.getuid?.() !== 0 || !existsSync("/usr/lib/cni/bridge")) {
    process.stdout.write("TAP version 14\nok 1 - node network # SKIP needs root and the CNI plugins\n1..1\n");
    return;
  }
  const script = 'mount -t tmpfs tmpfs /run && mkdir /run/netns && ip link set lo up && exec "$@"';
  const args = [
    "-nmpf",
    "--kill-child",
    "--mount-proc",
    "sh",
    "-c",
    script,
    "sh",
    process.execPath,
    fileURLToPath(program),
  ];
  process.exitCode =
    spawnSync("unshare", args, { stdio: "inherit", env: { ...process.env, PATH: commandPath({ platform }) } }).status ??
    1;
}

/** Runs a shell script in a host's namespace. */
export function shell(host: string, script: string): Promise<string> {
  return runCommand("ip", ["netns", "exec", host, "sh", "-ec", script], { platform });
}

/** The router forwards only between the subnets 10.1.1.0/24 and 10.1.2.0/24, as a network that filters spoofing does. */
export async function createRouter(): Promise<void> {
  if (process.pid !== 1) throw new Error("start this program with runIsolated");
  const script = `for i in 1 2; do ip link add lan$i address 02:00:00:00:00:0$i up type bridge; ip addr add 10.1.$i.1/24 dev lan$i
    iptables -A FORWARD -i lan$i ! -o lan$i ! -s 10.1.$i.0/24 -j DROP; done; echo 1 > /proc/sys/net/ipv4/ip_forward`;
  await runCommand("sh", ["-ec", script], { platform });
}

/** A host with no default route, strict reverse path filtering, and Docker's FORWARD policy. */
export async function createHost(name: string, ip: string): Promise<void> {
  const lan = ip.split(".")[2];
  await runCommand(
    "sh",
    [
      "-ec",
      `ip netns add ${name}; ip link add name v${name} master lan${lan} up type veth peer name eth0 netns ${name}`,
    ],
    { platform },
  );
  await shell(
    name,
    `ip link set lo up; ip link set eth0 up; ip addr add ${ip}/24 dev eth0; ip route add 10.1.0.0/16 via 10.1.${lan}.1
    iptables -P FORWARD DROP; cd /proc/sys/net; echo 1 > ipv4/conf/all/rp_filter; echo 0 > ipv4/ip_forward
    echo 0 > ipv4/conf/all/route_localnet; echo 0 > ipv6/conf/default/accept_dad
    if [ -d bridge ]; then echo 0 > bridge/bridge-nf-call-iptables; fi`,
  );
}

/** Starts a Node.js program in a namespace. */
export function startIn(namespace: string, args: readonly string[]): ChildProcess {
  return spawn("ip", ["netns", "exec", namespace, process.execPath, ...args], { stdio: ["ignore", 2, 2, "ipc"] });
}

export async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill("SIGKILL") === true) await once(child, "exit");
}

export type Probe = () => Promise<string>;

/** A server and client in a namespace; see peer.ts. Its probes must not overlap. */
export class Peer {
  readonly process: ChildProcess;

  constructor(name: string) {
    this.process = startIn(name, [fileURLToPath(new URL("peer.ts", import.meta.url)), name]);
  }

  tcp(host: string, port = 8080): Probe {
    return () => this.#send({ kind: "tcp", host, port });
  }

  /** Opens a connection on which nothing more is sent. */
  hold(host: string): Probe {
    return () => this.#send({ kind: "hold", host, port: 7070 });
  }

  /** "open", or the error of that connection. */
  held(): Probe {
    return () => this.#send({ kind: "held" });
  }

  /** "echo", if that connection still carries data. */
  echo(): Probe {
    return () => this.#send({ kind: "echo" });
  }

  /** The body of an HTTP response. */
  get(url: string): Probe {
    return () => this.#send({ kind: "get", url });
  }

  udp(host: string, port: number): Probe {
    return () => this.#send({ kind: "udp", host, port });
  }

  dns(name: string): Probe {
    return () => this.#send({ kind: "dns", server: "10.96.0.10", name });
  }

  async #send(request: PeerRequest): Promise<string> {
    this.process.send(request);
    return String((await once(this.process, "message"))[0]);
  }
}

/** Repeats a probe until its result starts with `expected`. @throws at the deadline */
export async function eventually(probe: Probe, expected: string): Promise<string> {
  const attempt = async (): Promise<string> => {
    const result = await probe();
    if (!result.startsWith(expected)) throw new RangeError(`got "${result}"`);
    return result;
  };
  const retries = (error: unknown): boolean => error instanceof RangeError;
  return waitFor(attempt, { what: `"${expected}"`, timeoutMs: deadlineMs, pauseMs: () => 100, retries });
}
