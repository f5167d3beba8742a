// When a volume is captured and saved. Pure.

export interface BackupState {
  /** When the next capture is due regardless of the interval. */
  readonly retryAtMs?: number | undefined;
  readonly captureFailures: number;
  /** When the volume was last captured, or found to get no point. */
  readonly checkedAtMs?: number | undefined;
  /** What awaits its upload. */
  readonly unsaved?: "point" | "files" | undefined;
  readonly saveAtMs: number;
  readonly saveFailures: number;
}

export const initialBackupState: BackupState = { captureFailures: 0, saveAtMs: 0, saveFailures: 0 };

const minuteMs = 60_000;
/** A new volume gets its first point when its application has set it up. */
const firstDelayMs = 5 * minuteMs;
/** The operator may turn the backups on at any time. */
const offDelayMs = 5 * minuteMs;
const firstRetryMs = minuteMs / 2;
const retryMsMax = 15 * minuteMs;

export interface Schedule {
  readonly nowMs: number;
  readonly intervalMs: number;
  readonly createdAtMs: number;
  /** Of the newest point or saved copy, for a kubelet that has just started. */
  readonly knownAtMs: number | undefined;
}

export function captureDueAtMs(state: BackupState, { nowMs, intervalMs, createdAtMs, knownAtMs }: Schedule): number {
  if (intervalMs === Infinity) return Infinity;
  const lastAtMs = state.checkedAtMs ?? knownAtMs;
  const dueAtMs = state.retryAtMs ?? (lastAtMs === undefined ? createdAtMs + firstDelayMs : lastAtMs + intervalMs);
  // The clock was set back.
  return dueAtMs > nowMs + intervalMs + minuteMs ? nowMs : dueAtMs;
}

export function saveDueAtMs({ unsaved, saveAtMs }: BackupState, { nowMs, intervalMs }: Schedule): number {
  if (unsaved === undefined || intervalMs === Infinity) return Infinity;
  return saveAtMs > nowMs + retryMsMax ? nowMs : saveAtMs;
}

/** @param source `files` for a volume that gets no point, and is saved as it is */
export function afterCapture(state: BackupState, source: "point" | "files", nowMs: number): BackupState {
  return { ...state, retryAtMs: undefined, captureFailures: 0, checkedAtMs: nowMs, unsaved: source };
}

/** A pod that starts or ends spoils one attempt, so only the second failure gives up the point. */
export function afterFailedCapture(state: BackupState, nowMs: number): BackupState {
  if (state.captureFailures > 0) return afterCapture(state, "files", nowMs);
  return { ...state, retryAtMs: nowMs + minuteMs, captureFailures: 1 };
}

/** The newest copy must soon be of the restored files, and not of those that they have replaced. */
export function afterRestore(state: BackupState, nowMs: number): BackupState {
  return { ...state, retryAtMs: nowMs + minuteMs };
}

/** `unreachable`: the servers or the destination did not respond to its first request, so it has cost nothing. */
export type SaveOutcome = "saved" | "off" | "unreachable" | "failed";

/** @param begun the state when the save began. A capture since then still awaits its own. */
export function afterSave(state: BackupState, begun: BackupState, outcome: SaveOutcome, nowMs: number): BackupState {
  if (outcome === "off") return { ...state, saveAtMs: nowMs + offDelayMs, saveFailures: 0 };
  if (outcome === "saved")
    return {
      ...state,
      unsaved: state.checkedAtMs === begun.checkedAtMs ? undefined : state.unsaved,
      saveAtMs: 0,
      saveFailures: 0,
    };
  if (outcome === "unreachable") return { ...state, saveAtMs: nowMs + firstRetryMs };
  const delayMs = Math.min(retryMsMax, firstRetryMs * 2 ** state.saveFailures);
  return { ...state, saveAtMs: nowMs + delayMs, saveFailures: state.saveFailures + 1 };
}
