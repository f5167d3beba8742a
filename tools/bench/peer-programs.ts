// The current releases of etcd, Kubernetes and CoreDNS, built from their Go modules. Unlike the programs of the long tests they are
// optimized as a release is, or a comparison would flatter triarch.
import { existsSync } from "node:fs";
import { mkdir, mkdtempDisposable, rename } from "node:fs/promises";
import { basename, delimiter, join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { programsFolder } from "@triarch/test-support";
import {
  buildDependency,
  etcdProgram,
  etcdVersion,
  kubernetesProgram,
  type DependencyProgram,
} from "../test/programs/go-dependency.ts";
import { progress } from "./figures.ts";

const kubernetesVersion = "1.37.2";

const peerPrograms: Readonly<Record<string, DependencyProgram>> = {
  etcd: etcdProgram("server/v3"),
  etcdutl: etcdProgram("etcdutl/v3"),
  // It is only the load, and not every module proxy has a later release of its module.
  benchmark: etcdProgram("v3", "tools/benchmark", "3.7.3"),
  coredns: { module: "github.com/coredns/coredns", version: "v1.15.0", main: "", siblingVersion: "", linkerFlags: [] },
  "kube-apiserver": kubernetesProgram("kube-apiserver", kubernetesVersion),
  "kube-controller-manager": kubernetesProgram("kube-controller-manager", kubernetesVersion),
  "kube-scheduler": kubernetesProgram("kube-scheduler", kubernetesVersion),
  kubelet: kubernetesProgram("kubelet", kubernetesVersion),
};

function peersFolder(): string {
  return join(programsFolder(), `peers-etcd-${etcdVersion}-kubernetes-${kubernetesVersion}`);
}

/** Lets this process and its children find the programs that `buildPeers` has built before those of the machine. */
export function putPeersOnPath(): void {
  process.env["PATH"] = [peersFolder(), process.env["PATH"]].join(delimiter);
}

/** Builds those that are missing. @returns their folder */
export async function buildPeers({ only = "" }: { readonly only: string | undefined }): Promise<string> {
  const folder = peersFolder();
  await mkdir(folder, { recursive: true });
  for (const [name, program] of Object.entries(peerPrograms)) {
    if (!name.includes(only) || existsSync(join(folder, name))) continue;
    progress(`building ${name} ${program.version}`);
    await using scratch = await mkdtempDisposable(join(folder, ".unfinished-"));
    await buildDependency(program, { scratch: scratch.path, output: join(scratch.path, name) });
    await rename(join(scratch.path, name), join(folder, name));
  }
  return folder;
}

/** @param peer from `nameWithVersion`. Any version counts for a program that `buildPeers` does not build */
export function isCurrentPeer(peer: string): boolean {
  const [name = "", version] = peer.split(" ");
  const program = peerPrograms[name];
  return program === undefined || program.version === `v${version}`;
}

/** The name and the release of a program, for a report. */
export async function nameWithVersion(program: string): Promise<string> {
  // `docker --version` is the client's, which does not run the containers.
  const args = program === "docker" ? ["version", "--format={{.Server.Version}}"] : ["--version"];
  return `${basename(program)} ${/\d+\.\d+\.\d+/.exec(await runCommand(program, args, { platform }))?.[0]}`;
}
