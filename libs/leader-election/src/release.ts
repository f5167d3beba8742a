// Releasing a Lease lets a standby take over without waiting for it to expire.
import type { Lease } from "@triarch/api";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";

/** `HOLDER/PID`. It repeats the holder, so it does not apply to a later holder that leaves annotations alone. */
export const holderProcessAnnotation = "triarch.dev/holder-process";
/** A release conflicts only with a renewal that was still in flight. */
const attemptsMax = 5;

/** A candidate whose exit its parent process has observed. */
export interface ExitedProcess {
  readonly client: KubeClient;
  /** Name of the Lease, in `namespace` (default kube-system). */
  readonly name: string;
  readonly namespace?: string;
  /** The value of the process's `--identity` flag, unique per host. Holder identities are `IDENTITY_UUID`. */
  readonly identity: string;
  readonly pid: number;
}

/**
 * Releases the Lease if the exited process holds it. Safe to call while its replacement is starting, since that has
 * another pid. Never call it for a process that is only unresponsive.
 *
 * @returns whether the Lease was released
 * @throws ApiError | TransportError; the Lease then expires by itself
 */
export function releaseLeaseOfExitedProcess(exited: ExitedProcess): Promise<boolean> {
  return releaseLease(exited, (lease) => {
    const holder = lease.spec?.holderIdentity ?? "";
    if (holder !== exited.identity && !holder.startsWith(`${exited.identity}_`)) return false;
    return lease.metadata?.annotations?.[holderProcessAnnotation] === `${holder}/${exited.pid}`;
  });
}

/** Clears the holder of a Lease that `matches`, guarded by its resourceVersion. */
export async function releaseLease(
  { client, name, namespace = "kube-system" }: Pick<ExitedProcess, "client" | "name" | "namespace">,
  matches: (lease: Lease) => boolean,
): Promise<boolean> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const lease = await client.get<Lease>(resourceRefs.leases, { namespace, name });
      if (!matches(lease)) return false;
      const spec = { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1 };
      await client.update(resourceRefs.leases, { ...lease, spec });
      return true;
    } catch (error) {
      const code = error instanceof ApiError ? error.code : undefined;
      if (code === 404) return false;
      if (code !== 409 || attempt === attemptsMax) throw error;
    }
  }
}
