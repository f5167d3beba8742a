// One term of leadership: builds the controllers and runs each as soon as its own caches have synced.
import {
  createEventRecorder,
  ensureServiceAccount,
  resourceRefs,
  serviceAccountToken,
  type KubeClient,
  type TokenSource,
} from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { controllers } from "./all-controllers.ts";
import { SharedInformers, type ControllerContext } from "./controller.ts";
import { limitEvents } from "./toolkit/event-limit.ts";
import type { StandbyCaches } from "./toolkit/standby-caches.ts";

/** The controllers of one leader. */
export interface Manager {
  readonly informers: SharedInformers;
  /** Resolves after `signal` aborts and the reconciles in flight have finished. */
  run(signal: AbortSignal): Promise<void>;
}

export interface ManagerOptions extends Omit<ControllerContext, "informers" | "recorder" | "reader"> {
  /** The client of a token's identity. Absent: all controllers use `client`. */
  readonly withToken?: ((tokens: TokenSource) => KubeClient) | undefined;
  readonly standby?: StandbyCaches;
}

const namespace = "kube-system";

/** A resource that cannot be listed blocks only the controllers that read it. */
export function createManager(platform: Platform, { withToken, standby, ...base }: ManagerOptions): Manager {
  const { client: own, clock, rng, logger } = base;
  const informers = new SharedInformers(platform, { client: own, clock, rng, logger }, standby);
  const accounts = new Map<string, KubeClient>();
  const clientOf = (name: string | undefined): KubeClient => {
    if (name === undefined || withToken === undefined) return own;
    const client = accounts.get(name) ?? withToken(serviceAccountToken(own, { namespace, name }, clock));
    accounts.set(name, client);
    return client;
  };
  const tracked = controllers.map(({ account, build }) => {
    const client = clientOf(account);
    const recorder = (component: string) => limitEvents(createEventRecorder({ client, component, clock, rng }), clock);
    return informers.track(() => build({ ...base, client, reader: own, informers, recorder }));
  });
  const storedAccounts = informers.get(resourceRefs.serviceAccounts).lister;

  /** A first request would create them too, but a full store rejects that, and deleting namespaces must work then. */
  async function createAccounts(signal: AbortSignal): Promise<void> {
    for (const name of accounts.keys()) {
      if (signal.aborted || storedAccounts.get(`${namespace}/${name}`) !== undefined) continue;
      await ensureServiceAccount(own, { namespace, name }).catch((error: unknown) =>
        logger.warn({ account: name, error }, "failed to create a controller's service account"),
      );
    }
  }

  return {
    informers,
    async run(signal) {
      const names = tracked.map(({ built }) => built.name);
      const tasks = [
        informers.start(signal).then(() => {
          logger.info({ controllers: names }, "controllers started");
          return createAccounts(signal);
        }),
        ...tracked.map(({ built, synced }) => synced().then(() => built.run(signal))),
      ];
      const unlessStopped = (error: unknown): void => {
        if (!signal.aborted) throw error;
      };
      await Promise.all(tasks.map((task) => task.catch(unlessStopped)));
    },
  };
}
