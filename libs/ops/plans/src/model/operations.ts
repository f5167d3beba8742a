// Operations that span hosts: an administrator writes a request to `spec.operations.NAME` of the Cluster object, and the
// leading server records the progress in `status.operations.progress.NAME`. Any later leader continues from there.

export interface OperationProgress {
  /** The one host that this operation has taken down or may take down. */
  readonly turn?: string | undefined;
}

export interface OperationsStatus {
  /** The store in which the progress was written. A restore abandons the operations of its snapshot. */
  readonly storeId: string;
  readonly progress: Readonly<Record<string, OperationProgress | undefined>>;
}

/** At most one operation, or the rollout of settings, has a turn. @returns the name of the one that has it */
export function turnHolder(status: {
  readonly rollout?: OperationProgress | undefined;
  readonly operations?: OperationsStatus | undefined;
}): string | undefined {
  const all = Object.entries({ ...status.operations?.progress, settings: status.rollout });
  return all.find(([, progress]) => progress?.turn !== undefined)?.[0];
}
