// Gives the fenced pods their grace when the machine shuts down and logind has not announced it. systemd stops the kubelet
// before the runtime, and Docker would kill them after 10 s. Their guard keeps its lease until they have exited.
import { messageOf } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import { removeScopeOrder, stopScopesAfterOwnService, tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

const queryTimeoutMs = 5_000;

interface StopParts {
  readonly runtime: Pick<NodeRuntime, "getPod" | "stopContainer">;
  readonly logger: Logger;
}

/** For a kubelet that owns its machine. Without it, systemd would signal the containers before this kubelet does. */
export async function orderShutdown(platform: Platform, logger: Logger, hasGuard: boolean): Promise<void> {
  await (hasGuard ? stopScopesAfterOwnService(platform) : removeScopeOrder(platform)).catch((error: unknown) =>
    logger.warn({ error: messageOf(error) }, "cannot set the order in which systemd stops containers at a shutdown"),
  );
}

/** @param graces by uid, in seconds. The runtime sends each container its own stop signal. */
export async function stopIfShuttingDown(
  platform: Platform,
  { runtime, logger }: StopParts,
  graces: ReadonlyMap<string, number>,
): Promise<void> {
  if (graces.size === 0 || platform.process.env["INVOCATION_ID"] === undefined) return;
  const { stdout } = await tryCommand("systemctl", ["is-system-running"], { timeoutMs: queryTimeoutMs, platform });
  if (stdout.trim() !== "stopping") return;
  logger.info({ pods: [...graces.keys()] }, "the machine is shutting down; stopping the fenced pods");
  await Promise.all([...graces].map(([uid, seconds]) => stopContainers({ runtime, logger }, uid, seconds)));
}

export async function stopContainers({ runtime, logger }: StopParts, uid: string, graceSeconds: number): Promise<void> {
  try {
    const running = (await runtime.getPod(uid))?.containers.filter(({ state }) => state.kind === "running") ?? [];
    await Promise.all(running.map(({ id }) => runtime.stopContainer(id, graceSeconds)));
  } catch (error) {
    logger.warn({ uid, error: messageOf(error) }, "cannot stop a fenced pod");
  }
}
