// The file through which a guard tells its kubelet, and its own successor, whether fenced pods may run.

export interface Permit {
  /** Uptimes mean nothing after a reboot. */
  readonly bootId: string;
  readonly standing: "unknown" | "free" | "committed" | "lapsed";
  /** While it is committed: the machine's uptime at which the lease runs out. */
  readonly untilMs?: number | undefined;
  /** Changes when pods may have been moved away. The kubelet then claims each before it starts it again. */
  readonly epoch?: string | undefined;
  /** While it is committed: the ids of the commitments. The file that 0.4.0 left has none of the fields from here on. */
  readonly ids?: readonly string[] | undefined;
  /** While it has lapsed: the pods are suspended, and are killed at this uptime. */
  readonly suspendedUntilMs?: number | undefined;
  /** The last that was acknowledged. */
  readonly renewal?: number | undefined;
  /** False while no controller clears pods. */
  readonly isGated?: boolean | undefined;
  /** The wall time at which the guard last killed the pods. */
  readonly killedAtMs?: number | undefined;
  /** While deferrals extend the lease: what `untilMs` would be without them. */
  readonly renewedUntilMs?: number | undefined;
}

/** In the kubelet's data directory. */
export const guardFolder = "guard";
/** In that folder. */
export const permitFiles = { permit: "permit.json", pods: "pods.json", memory: "memory.json" } as const;

const formatVersion = 1;
/** A file of constant length is rewritten in place, which a full disk allows. */
const fileLength = 256;

export function formatPermit(permit: Permit): string {
  return JSON.stringify({ formatVersion, ...permit }).padEnd(fileLength);
}

/** For the copy on disk, which a guard that knows no deferrals may read. */
export function withoutDeferrals({ renewedUntilMs, ...permit }: Permit): Permit {
  return { ...permit, untilMs: renewedUntilMs ?? permit.untilMs };
}

/** @returns undefined if it is incomplete, or of another format */
export function parsePermit(text: string): Permit | undefined {
  try {
    const { formatVersion: version, ...permit } = JSON.parse(text) as Permit & { formatVersion: unknown };
    return version === formatVersion ? permit : undefined;
  } catch {
    return undefined;
  }
}

/** "wait": no container may start. "stop": none may run. */
export function permission(
  permit: Permit | undefined,
  now: { readonly bootId: string; readonly uptimeMs: number },
): "run" | "wait" | "stop" {
  if (permit?.bootId !== now.bootId || permit.standing === "unknown") return "wait";
  if (permit.standing === "committed") return now.uptimeMs < (permit.untilMs ?? 0) ? "run" : "stop";
  if (now.uptimeMs < (permit.suspendedUntilMs ?? 0)) return "wait";
  return permit.standing === "free" ? "run" : "stop";
}
