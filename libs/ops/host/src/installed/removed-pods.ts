// Stops the pods of a host that has been removed, and tells the servers, so that their successors may start (ADR 23).
import { join } from "node:path";
import { holderKeyFile } from "@triarch/failover";
import { processesOf } from "@triarch/host-files";
import { tryCommand } from "@triarch/machine";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { reportStop } from "../peers/stop-report.ts";
import type { InstalledHost } from "./installed-host.ts";

/** The pods' grace period, and time for a runtime that is slow. */
const stopTimeoutMs = 90_000;

/** No kubelet may be running. It may be repeated. */
export async function stopRemovedPods(host: InstalledHost, logger: Logger): Promise<void> {
  const { platform, topology } = host;
  const [worker] = topology.workers;
  const kubelet = processesOf(topology, { platform }).find(({ name }) => name === worker?.kubelet.process);
  if (worker === undefined || kubelet === undefined) return;
  const [file, ...args] = kubelet.command;
  const { exitCode, stderr } = await tryCommand(file, [...args, "--stop-pods"], { platform, timeoutMs: stopTimeoutMs });
  if (exitCode !== 0) {
    const cause = stderr.trim().split("\n").at(-1) ?? "";
    throw new OperationError("unavailable", `the container runtime has not stopped them: ${cause}`, {
      remedy: "start the runtime, or turn the machine off",
    });
  }
  logger.warn({}, "stopped the pods of this host, because it is not part of the cluster");
  try {
    await reportStop(platform, topology);
    // If the host joins again it makes another, so that an image of this disk cannot release the pods that it has then.
    await platform.files.rm(join(worker.dataDir, holderKeyFile), { force: true });
  } catch (error) {
    const [first = error] = error instanceof AggregateError ? (error.errors as unknown[]) : [];
    const remedy = `run \`triarch host confirm-off ${host.spec.name}\` on a server if \`triarch status\` there waits for it`;
    logger.warn({ error: messageOf(first), remedy }, `cannot tell a server that the pods have stopped; ${remedy}`);
  }
}
