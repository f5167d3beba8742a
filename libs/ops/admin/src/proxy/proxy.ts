// The balancer on a user's own machine. It passes TLS through, so it adds no credentials to a connection.
import { loadKubeconfig, startKubeconfigRelay, type KubeconfigRelay } from "@triarch/client";
import { isCode, messageOf, OperationError, usageError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { backendsOf, fetchMembers } from "./membership.ts";

/** Every server's certificate is valid for it. */
const host = "127.0.0.1";
const refreshIntervalMs = 5_000;

export type ProxyEvent =
  | { readonly kind: "servers"; readonly urls: readonly string[] }
  | { readonly kind: "health"; readonly url: string; readonly healthy: boolean }
  | { readonly kind: "membershipUnknown"; readonly reason: string };

export interface ProxyOptions {
  readonly kubeconfig: string;
  readonly port: number;
  readonly onEvent: (event: ProxyEvent) => void;
}

export interface RunningProxy {
  readonly url: string;
  close(): Promise<void>;
}

/** @throws OperationError "unreadable", "usage", "portInUse" */
export async function startProxy(
  { kubeconfig, port, onEvent }: ProxyOptions,
  { platform }: WithPlatform,
): Promise<RunningProxy> {
  const url = `https://${host}:${port}`;
  await requireUsable(platform, kubeconfig, url);
  const members = { current: [] as readonly string[], everSeen: new Set<string>() };
  const relay = await startKubeconfigRelay(
    {
      host,
      port,
      kubeconfigFile: kubeconfig,
      backendsOf: ({ servers }) => backendsOf(servers, members),
      onChange: (server, healthy) => onEvent({ kind: "health", url: server, healthy }),
    },
    { platform },
  ).catch((cause: unknown) => {
    if (!isCode(cause, "EADDRINUSE") && !isCode(cause, "EACCES")) throw cause;
    const message = `cannot listen on ${host}:${port}: ${messageOf(cause)}`;
    throw new OperationError("portInUse", message, { remedy: "choose another --port", cause });
  });
  const closing = new AbortController();
  const following = followMembers(platform, relay, members, onEvent, closing.signal);
  return {
    url,
    close: async () => {
      closing.abort();
      await Promise.all([following, relay.close()]);
    },
  };
}

async function requireUsable(platform: Platform, kubeconfig: string, ownUrl: string): Promise<void> {
  const { servers, proxyUrl } = await loadKubeconfig(kubeconfig, { platform }).catch((cause: unknown) => {
    const remedy = "pass --kubeconfig; `triarch kubeconfig` on a server prints one";
    throw new OperationError("unreadable", `cannot use ${kubeconfig}: ${messageOf(cause)}`, { remedy, cause });
  });
  if (proxyUrl !== undefined)
    throw usageError(`${kubeconfig} has a proxy-url`, "run this on a machine that reaches the servers directly");
  if (servers.some((server) => server.replace("//localhost:", `//${host}:`) === ownUrl))
    throw usageError(`${kubeconfig} points at ${ownUrl} itself`, "pass the original kubeconfig, or another --port");
}

async function followMembers(
  platform: Platform,
  relay: KubeconfigRelay,
  members: { current: readonly string[]; readonly everSeen: Set<string> },
  onEvent: ProxyOptions["onEvent"],
  signal: AbortSignal,
): Promise<void> {
  let reported: string | undefined;
  let isFailing = false;
  do {
    try {
      const healthyFirst = relay.servers().toSorted((left, right) => Number(right.healthy) - Number(left.healthy));
      members.current = await fetchMembers(
        platform,
        { ...relay.access(), servers: healthyFirst.map(({ url }) => url) },
        signal,
      );
      for (const url of members.current) members.everSeen.add(url);
      isFailing = false;
    } catch (error) {
      if (!isFailing && !signal.aborted) onEvent({ kind: "membershipUnknown", reason: messageOf(error) });
      isFailing = true;
    }
    const urls = backendsOf(relay.access().servers, members).toSorted();
    relay.setBackends(urls);
    if (urls.join() !== reported) onEvent({ kind: "servers", urls });
    reported = urls.join();
  } while (
    await platform.timers
      .sleep(refreshIntervalMs, { signal })
      .then(() => true)
      .catch(() => false)
  );
}
