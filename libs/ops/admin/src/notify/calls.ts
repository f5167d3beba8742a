// Requests to the servers' notifiers, from a command or from another notifier.
import type { ClusterConnection } from "@triarch/cluster-api";
import { callPeer } from "@triarch/host";
import { pollUntil } from "@triarch/platform";
import { hasFailed, messageOf } from "@triarch/reporting";
import { SupervisorClient } from "@triarch/supervisor";
import type { CallName, NotifierRequest, NotifierResponse, ReceiverState } from "./protocol.ts";

/** A local cluster has one notifier for all its servers. */
export const localNotifierName = "local";
/** Covers a message to a receiver that hangs. */
export const slowCallTimeoutMs = 15_000;
const startTimeoutMs = 15_000;

export function notifierNames({ directory, servers }: ClusterConnection): readonly string[] {
  return directory?.kind === "local" ? [localNotifierName] : servers.map(({ name }) => name);
}

async function callEach<Name extends CallName>(
  cluster: ClusterConnection,
  request: NotifierRequest<Name>,
  timeoutMs?: number,
): Promise<readonly { readonly server: string; readonly response: NotifierResponse<Name> | Error }[]> {
  const { platform, directory, servers, adminTls } = cluster;
  const call = async (server: string): Promise<NotifierResponse<Name>> => {
    if (directory?.kind === "local")
      return new SupervisorClient(directory.paths, { platform }).call("notifier", request);
    const apiUrl = servers.find(({ name }) => name === server)?.apiUrl ?? "";
    return callPeer(apiUrl, await adminTls(), "notifier", request, { platform, timeoutMs });
  };
  return Promise.all(
    notifierNames(cluster).map(async (server) => ({
      server,
      response: await call(server).catch((cause: unknown) => new Error(messageOf(cause), { cause })),
    })),
  );
}

export interface TestResult extends Partial<ReceiverState> {
  readonly server: string;
}

/** Any server may be the one that survives, so each sends a test to each receiver. */
export async function testNotifications(cluster: ClusterConnection): Promise<readonly TestResult[]> {
  // A change of the setting returns while the notifiers are still starting.
  await pollUntil(cluster.platform, { timeoutMs: startTimeoutMs, intervalMs: 200 }, async () => {
    const states = await callEach<"failures">(cluster, { call: "failures" });
    return states.some(({ response }) => response instanceof Error && hasFailed(response.cause, "notRunning"))
      ? undefined
      : true;
  });
  const results = await callEach<"test">(cluster, { call: "test" }, slowCallTimeoutMs);
  return results.flatMap(({ server, response }): readonly TestResult[] =>
    response instanceof Error
      ? [{ server, error: response.message }]
      : response.receivers.map((state) => ({ server, ...state })),
  );
}

/** Tells the notifiers that failures in the next `durationMs` are a drill's. It replaces an earlier announcement. */
export async function expectFailures(cluster: ClusterConnection, durationMs: number): Promise<void> {
  if (hasNotifier(cluster)) await callEach<"expect">(cluster, { call: "expect", durationMs });
}

/** For `status`. These are warnings, because a problem would be sent to the receiver that is failing. */
export async function deliveryWarnings(cluster: ClusterConnection): Promise<readonly string[]> {
  if (!hasNotifier(cluster)) return [];
  const results = await callEach<"failures">(cluster, { call: "failures" });
  return results
    .flatMap(({ response }) => (response instanceof Error ? [] : response.receivers))
    .map(({ receiver, error }) => `the ${receiver} fails: ${error}; correct that, and run \`triarch notify test\``);
}

export function hasNotifier({ settings }: ClusterConnection): boolean {
  return settings.notify !== undefined || settings["heartbeat-url"] !== undefined;
}
