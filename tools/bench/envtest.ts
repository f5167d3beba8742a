// The time that envtest takes to start and stop a control plane, with `triarch envtest` and with kube-apiserver and etcd.
// It takes envtest's steps, with its flags and its polling intervals.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Agent, request } from "undici";
import { runCommand, tryCommand } from "@triarch/machine";
import { ensureCa, ensureCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms, freePorts } from "@triarch/test-support";
import { triarchProgram } from "../test/test-clusters.ts";
import { median, progress, short, table } from "./figures.ts";
import { measuresOf, type Outcome } from "./outcome.ts";
import { nameWithVersion } from "./peer-programs.ts";

const top = join(import.meta.dirname, "../..");
const healthPollMs = 100;
const namespacePollMs = 50;
const startTimeoutMs = 120_000;
/** The latest release on conda-forge. */
const condaKubernetes = "kubernetes-server=1.34";

interface Side {
  readonly name: string;
  readonly apiserver: string;
  readonly etcd: string;
  readonly rounds: { readonly startMs: number; readonly stopMs: number }[];
}

export async function benchEnvtest(options: { readonly rounds: number; readonly json: boolean }): Promise<Outcome> {
  await using pki = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  await using dispatcher = await createPki(pki.path);
  const peer = await peerSide();
  if (peer === undefined) progress("neither kube-apiserver and etcd nor micromamba are on the PATH: no comparison");
  const own = [await triarchSide(), await triarchSide("--controllers"), await triarchSide("--faults")];
  const sides = peer === undefined ? own : [peer, ...own];
  // Round 0 fills the page cache and Node's compile cache.
  for (let round = 0; round <= options.rounds; round++) {
    progress(round === 0 ? "warm-up" : `round ${round}`);
    for (const side of sides) {
      const measured = await measure(side, pki.path, dispatcher.agent);
      if (round > 0) side.rounds.push(measured);
    }
  }
  const json = JSON.stringify(sides.map(({ name, rounds }) => ({ name, rounds })));
  const measures = own.flatMap(({ name, rounds }) => {
    const named = ({ startMs, stopMs }: Side["rounds"][number]): Record<string, number> => ({
      [`${name}: start, ms`]: startMs,
      [`${name}: stop, ms`]: stopMs,
    });
    return measuresOf(rounds.map(named), peer?.rounds.map(named));
  });
  const peers = peer === undefined ? [] : [peer.etcd, peer.apiserver];
  return { text: options.json ? json : sidesTable(sides, peer), measures, peers };
}

function sidesTable(sides: readonly Side[], peer: Side | undefined): string {
  const startOf = ({ rounds }: Side): number => median(rounds.map(({ startMs }) => startMs));
  const rows = sides.map((side) => [
    side.name,
    short(startOf(side)),
    peer === undefined ? "" : (startOf(side) / startOf(peer)).toFixed(2),
    short(median(side.rounds.map(({ stopMs }) => stopMs))),
  ]);
  return table(["", "start, ms", "ratio", "stop, ms"], rows);
}

async function triarchSide(...flags: readonly string[]): Promise<Side> {
  const folder = (
    await runCommand(process.execPath, [triarchProgram(top), "envtest", ...flags], { platform })
  ).trimEnd();
  const name = ["triarch envtest", ...flags].join(" ");
  return { name, apiserver: join(folder, "kube-apiserver"), etcd: join(folder, "etcd"), rounds: [] };
}

/** The programs on the PATH if kube-apiserver is there, and otherwise those of conda-forge. */
async function peerSide(): Promise<Side | undefined> {
  const isOnPath = (await tryCommand("kube-apiserver", ["--version"], { platform })).exitCode === 0;
  const folders = isOnPath ? ["", ""] : [await condaPrograms(condaKubernetes), await condaPrograms("etcd")];
  const [apiserver, etcd] = folders;
  if (apiserver === undefined || etcd === undefined) return undefined;
  const programs = { apiserver: join(apiserver, "kube-apiserver"), etcd: join(etcd, "etcd") };
  const name = `${await nameWithVersion(programs.apiserver)}, ${await nameWithVersion(programs.etcd)}`;
  return { name, ...programs, rounds: [] };
}

/** @returns an administrator's connections */
async function createPki(folder: string): Promise<AsyncDisposable & { readonly agent: Agent }> {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await ensureCa(folder, "ca", { commonName: "envtest", ...validity }, { platform });
  const serving = { commonName: "localhost", ipAddresses: ["127.0.0.1"], usages: ["server"] } as const;
  await ensureCertificate(folder, "apiserver", ca, { ...serving, ...validity }, { platform });
  const client = { commonName: "admin", organizations: ["system:masters"], usages: ["client"] } as const;
  const admin = await ensureCertificate(folder, "admin", ca, { ...client, ...validity }, { platform });
  const agent = new Agent({ connect: { ca: ca.certificatePem, cert: admin.certificatePem, key: admin.keyPem } });
  return { agent, [Symbol.asyncDispose]: () => agent.destroy() };
}

async function measure(side: Side, pki: string, dispatcher: Agent): Promise<Side["rounds"][number]> {
  await using data = await mkdtempDisposable(join(tmpdir(), "triarch-bench-"));
  const [etcdPort, peerPort, port] = await freePorts(3);
  const [etcdUrl, url] = [`http://127.0.0.1:${etcdPort}`, `https://127.0.0.1:${port}`];
  await using programs = new AsyncDisposableStack();
  const startedMs = performance.now();
  await start(programs, side.etcd, {
    "advertise-client-urls": etcdUrl,
    "data-dir": data.path,
    "listen-client-urls": etcdUrl,
    "listen-peer-urls": `http://127.0.0.1:${peerPort}`,
    "unsafe-no-fsync": "true",
  });
  await poll(`${etcdUrl}/health`, healthPollMs, dispatcher);
  await start(programs, side.apiserver, {
    "allow-privileged": "true",
    "authorization-mode": "RBAC",
    "bind-address": "127.0.0.1",
    "cert-dir": pki,
    "client-ca-file": join(pki, "ca.crt"),
    "disable-admission-plugins": "ServiceAccount",
    "etcd-servers": etcdUrl,
    "secure-port": String(port),
    "service-account-issuer": `${url}/`,
    "service-account-key-file": join(pki, "ca.crt"),
    "service-account-signing-key-file": join(pki, "ca.key"),
    "service-cluster-ip-range": "10.0.0.0/24",
  });
  await poll(`${url}/healthz`, healthPollMs, dispatcher);
  await poll(`${url}/api/v1/namespaces/default`, namespacePollMs, dispatcher);
  const readyMs = performance.now();
  await programs.disposeAsync();
  return { startMs: readyMs - startedMs, stopMs: performance.now() - readyMs };
}

/** envtest reads a program's --help before it starts it. */
async function start(programs: AsyncDisposableStack, program: string, flags: Record<string, string>): Promise<void> {
  await tryCommand(program, ["--help"], { platform });
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(program, args, { stdio: "ignore" });
  const exited = once(child, "exit");
  programs.defer(async () => {
    child.kill("SIGTERM");
    await exited;
  });
}

async function poll(url: string, intervalMs: number, dispatcher: Agent): Promise<void> {
  const endMs = performance.now() + startTimeoutMs;
  while (performance.now() < endMs) {
    const response = await request(url, { dispatcher }).catch(() => undefined);
    await response?.body.dump();
    if (response?.statusCode === 200) return;
    await delay(intervalMs);
  }
  throw new Error(`${url} did not return 200 within ${startTimeoutMs / 1000} s`);
}
