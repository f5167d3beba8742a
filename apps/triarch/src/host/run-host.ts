// Runs a server or an agent in the foreground. A first join that fails is rolled back, in the cluster and on disk.
import { appendFileSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Node } from "@triarch/apimachinery";
import { certificateLifetimeMs } from "../cluster/certificates.ts";
import { prepareProcesses } from "../cluster/processes.ts";
import { currentReadyCondition } from "../cluster/this-run.ts";
import { requireNoCrashLoop } from "../cluster/wait.ts";
import { messageOf } from "../errors.ts";
import { Unavailable, whenAvailable } from "../join/join-client.ts";
import { printable } from "../output/printable.ts";
import { callApi, isApiReady } from "../supervisor/api-calls.ts";
import { Supervisor } from "../supervisor/supervisor.ts";
import { HostService } from "./host-service.ts";
import type { HostPaths } from "./host-spec.ts";
import { busyHealthPorts, hasWorker, hostTopology } from "./host-topology.ts";
import type { Host } from "./host.ts";

const joinTimeoutMs = 2 * 60_000;
/** Enough to transfer a database of the default quota at 4 MB/s. */
const catchUpTimeoutMs = 10 * 60_000;

export interface HostContext {
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** Runs until the signal aborts or `triarch down` stops the supervisor. */
export async function runHost(host: Host, { signal: interrupted, say }: HostContext): Promise<void> {
  const faults = host.spec.settings["allow-faults"] === "true" ? await import("../faults/this-machine.ts") : undefined;
  const service = new HostService(host, say, faults?.remoteFaultHandler(host.paths, say));
  const supervisor = new Supervisor({
    topology: host.topology,
    certificateLifetimeMs: certificateLifetimeMs(host.spec.settings),
    say,
    refresh: (options) => service.refresh(options),
  });
  const signal = AbortSignal.any([interrupted, supervisor.signal]);
  let withdrawn = false;
  try {
    await start(host, supervisor, service, { signal, say });
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
  } catch (error) {
    withdrawn = host.spec.joining === true && (await withdraw(host, say));
    if (!signal.aborted) throw error;
  } finally {
    await service.close();
    await supervisor.stop(signal.aborted ? "requested" : "the start failed");
    if (withdrawn) await discardJoin(host, say);
  }
}

async function start(host: Host, supervisor: Supervisor, service: HostService, context: HostContext): Promise<void> {
  const { role, name, joining } = host.spec;
  // A host that has joined waits for the others indefinitely, so that machines can start in any order.
  const patience = { ...context, timeoutMs: joining === true ? joinTimeoutMs : Infinity };
  await whenAvailable(patience, () => host.prepareCredentials());
  await service.listen();
  if (role === "server" && host.spec.store === undefined) {
    const { addAsLearner } = await import("./membership.ts");
    await whenAvailable(patience, () => addAsLearner(host));
    context.say(`added ${name} as a learner`);
  }
  await supervisor.start(await prepareProcesses(hostTopology(host.spec, host.paths, await busyHealthPorts(host.spec))));
  const whileRunning = (attempt: () => Promise<void>) => async (): Promise<void> => {
    const statuses = [...supervisor.processes.values()].map((child) => child.status);
    // A voter keeps running whatever its other components do: the quorum may depend on it.
    const isVoter = role === "server" && host.spec.learner !== true;
    await requireNoCrashLoop(
      statuses.filter(({ group }) => (isVoter ? group === "master" : joining === true || group === "master")),
    );
    await attempt();
  };
  if (host.spec.learner === true) {
    const { promoteSelf } = await import("./membership.ts");
    await whenAvailable(
      { ...context, timeoutMs: Math.max(catchUpTimeoutMs, patience.timeoutMs) },
      whileRunning(() => promoteSelf(host)),
    );
    context.say(`promoted ${name} to a voting member`);
  }
  const finalPatience = role === "server" ? { ...context, timeoutMs: Infinity } : patience;
  let attempt = 0;
  await whenAvailable(
    finalPatience,
    whileRunning(() => requireReady(host, attempt++)),
  );
  if (host.mustConfirm) {
    await host.update({ joining: undefined });
    await whenAvailable(patience, () => host.call("finish")).catch((error: unknown) =>
      context.say(`cannot confirm the join: ${messageOf(error)}`),
    );
  }
  await supervisor.refresh().catch(() => undefined); // The periodic refresh reports a lasting failure.
  context.say(
    role === "server"
      ? `server ${name} is ready at ${host.topology.urls.kubectl}; kubeconfig: ${host.paths.kubeconfig}`
      : `agent ${name} is ready`,
  );
}

async function requireReady({ spec, topology }: Host, attempt: number): Promise<void> {
  if (spec.role === "server" && !(await isApiReady(topology)))
    throw new Unavailable("the API server is starting; it needs a majority of the servers");
  if (!hasWorker(spec)) return;
  const request = { identity: `${spec.name}-kubelet`, attempt, timeoutMs: 2_000 };
  const node = await callApi<Node>(topology, `/api/v1/nodes/${spec.name}`, request).catch((error: unknown) => {
    throw new Unavailable(`cannot reach the API: ${messageOf(error)}`);
  });
  const ready = node && currentReadyCondition(node, { startedAtMs: performance.timeOrigin, nowMs: Date.now() });
  if (ready?.status !== "True")
    throw new Unavailable(`node ${spec.name} is not ready: ${ready?.message ?? "the kubelet is starting"}`);
}

/** @returns whether the cluster has no member that needs this host's data */
async function withdraw(host: Host, say: HostContext["say"]): Promise<boolean> {
  try {
    return host.spec.role === "agent" || (await (await import("./membership.ts")).withdraw(host));
  } catch (error) {
    say(`cannot roll back the join; run the command again to resume it: ${messageOf(error)}`);
    return false;
  }
}

/** The directory was empty before the join. host.json goes last, so that an interrupted removal is still recognised. */
async function discardJoin(host: Host, say: HostContext["say"]): Promise<void> {
  const { root, spec } = host.paths;
  try {
    await host.call("abort").catch((error: unknown) => {
      if (error instanceof Unavailable) throw error;
    });
    await (await import("../cluster/take-down.ts")).cleanUpNodes(host.topology);
    const entries = (await readdir(root)).filter((entry) => entry !== "lost+found" && entry !== "host.json");
    for (const path of [...entries.map((entry) => join(root, entry)), spec])
      await rm(path, { recursive: true, force: true });
    say("rolled back the join");
  } catch (error) {
    say(`cannot roll back the join; run the command again: ${messageOf(error)}`);
  }
}

/** Writes a line to standard error, and to the supervisor's log if its folder exists and has space. */
export function hostLogger(paths: HostPaths): HostContext["say"] {
  return (message) => {
    const line = `${new Date().toISOString()} ${printable(message)}`;
    console.error(line);
    try {
      appendFileSync(paths.log("supervisor"), `${line}\n`, { mode: 0o600 });
    } catch {
      // Standard error has the line.
    }
  };
}
