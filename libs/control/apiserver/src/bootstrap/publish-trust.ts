// Publishes the client CA and the front proxy CA in the ConfigMap that aggregated API servers read and watch.
import { deepEqual, objectAt } from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";
import { resourceOf, tryEnsure } from "./bootstrap.ts";
import { authenticationConfigMap } from "./roles.ts";
import type { Registry } from "../registry/registry.ts";
import { type FrontProxyCredentials, frontProxyName, identityHeaderNames } from "../aggregation/front-proxy.ts";

export interface Trust {
  /** The CA of client certificates; undefined if they are not used. */
  readonly clientCaPem: string | undefined;
  readonly frontProxy: FrontProxyCredentials | undefined;
}

/** Keeps other keys in the ConfigMap, and writes nothing if there is no CA. @throws StatusError | StorageError */
export async function publishTrust(registry: Registry, trust: Trust): Promise<void> {
  const data = trustData(trust);
  if (Object.keys(data).length === 0) return;
  const { namespace, name } = authenticationConfigMap;
  await tryEnsure(registry, "", "v1", "configmaps", namespace, { metadata: { name }, data });
  await registry.store.update(resourceOf("", "v1", "configmaps"), authenticationConfigMap, (current) => {
    const old = current?.object();
    const known = objectAt(old ?? {}, "data") ?? {};
    const next = { ...known, ...data };
    return old === undefined || deepEqual(known, next)
      ? { kind: "none" }
      : { kind: "put", object: { ...old, data: next } };
  });
}

const followIntervalMs = 1_000;

/** Publishes again whenever a CA has been reloaded, until the signal aborts. */
export function followTrust(
  registry: Registry,
  current: () => Trust,
  { logger, signal }: { readonly logger: Logger; readonly signal: AbortSignal },
): void {
  if (signal.aborted) return;
  const keyOf = ({ clientCaPem, frontProxy }: Trust): string => `${clientCaPem}${frontProxy?.caPem}`;
  let published = keyOf(current());
  let isPublishing = false;
  const publish = async (): Promise<void> => {
    const key = keyOf(current());
    if (isPublishing || key === published) return;
    isPublishing = true;
    try {
      await publishTrust(registry, current());
      published = key;
    } catch (error) {
      logger.warn({ error }, "cannot publish the reloaded CAs; retrying");
    }
    isPublishing = false;
  };
  const timer = registry.platform.timers.poll(followIntervalMs, () => void publish());
  signal.addEventListener("abort", () => timer.cancel());
}

function trustData({ clientCaPem, frontProxy }: Trust): Record<string, string> {
  const list = (...texts: readonly string[]): string => JSON.stringify(texts);
  const { user, uid, group, extraPrefix } = identityHeaderNames;
  return {
    ...(clientCaPem === undefined ? {} : { "client-ca-file": clientCaPem }),
    ...(frontProxy === undefined
      ? {}
      : {
          "requestheader-client-ca-file": frontProxy.caPem,
          "requestheader-allowed-names": list(frontProxyName),
          "requestheader-username-headers": list(user),
          "requestheader-uid-headers": list(uid),
          "requestheader-group-headers": list(group),
          "requestheader-extra-headers-prefix": list(extraPrefix),
        }),
  };
}
