// `triarch proxy`.
import { once } from "node:events";
import { delimiter, join } from "node:path";
import { startProxy, type ProxyEvent } from "@triarch/admin";
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export interface ProxyFlags {
  readonly kubeconfig?: string;
  readonly port: number;
}

/** Runs until `signal` aborts. */
export async function proxyCommand(platform: Platform, flags: ProxyFlags, signal: AbortSignal): Promise<number> {
  const kubeconfig =
    flags.kubeconfig ??
    platform.process.env["KUBECONFIG"]?.split(delimiter).find(Boolean) ??
    join(platform.os.homedir(), ".kube", "config");
  const onEvent = (event: ProxyEvent): void =>
    platform.console.error(printable(`${new Date(platform.clock.nowMs()).toISOString()} ${lineOf(event)}`));
  const proxy = await startProxy({ kubeconfig, port: flags.port, onEvent }, { platform });
  platform.console.log(`Listening on ${proxy.url}. Try:\n  kubectl --server ${proxy.url} get nodes`);
  if (!signal.aborted) await once(signal, "abort");
  await proxy.close();
  return 0;
}

function lineOf(event: ProxyEvent): string {
  switch (event.kind) {
    case "servers":
      return `servers: ${event.urls.join(", ")}`;
    case "health":
      return `${event.url} is ${event.healthy ? "healthy" : "unhealthy"}`;
    case "membershipUnknown":
      return `cannot read the list of servers from their supervisor port or the API; keeping the last one: ${event.reason}`;
  }
}
