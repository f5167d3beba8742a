export type FailureCode =
  /** Invalid flags, keys or values. The CLI exits with 2. */
  | "usage"
  | "interrupted"
  | "notConfirmed"
  | "timeout"
  | "unsupported"
  | "notFound"
  | "alreadyExists"
  /** A server or a store rejected the request, and repeating it will not help. */
  | "rejected"
  /** A transient failure: a server is down, is starting or has no quorum. */
  | "unavailable"
  // Files and data directories
  | "unreadable"
  | "unwritable"
  | "diskFull"
  | "damaged"
  | "unknownFormat"
  | "noCluster"
  | "wrongDirectory"
  | "missingCredentials"
  | "unfinished"
  /** The operation would delete the only copy of a claim. */
  | "onlyCopy"
  // The machine and its processes
  | "hostCheckFailed"
  | "portInUse"
  | "clockSkew"
  | "notRunning"
  | "alreadyRunning"
  | "crashLoop"
  // Membership
  | "wrongCluster"
  | "noQuorum"
  | "quorumIntact"
  | "voterDown"
  | "notVoter"
  | "removed"
  | "storeMissing";

/** An operation that cannot continue. Callers branch on `failure.code`; the message names the cause. */
export class OperationError extends Error {
  override readonly name = "OperationError";
  readonly failure: { readonly code: FailureCode };
  /** What the operator can do. */
  readonly remedy: string | undefined;

  constructor(
    code: FailureCode,
    message: string,
    options: { readonly remedy?: string; readonly cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.failure = { code };
    this.remedy = options.remedy;
  }
}

export function hasFailed(error: unknown, code: FailureCode): error is OperationError {
  return error instanceof OperationError && error.failure.code === code;
}

export function usageError(message: string, remedy = "see --help"): OperationError {
  return new OperationError("usage", message, { remedy });
}

/** Whether it is a system error with this code, such as ENOENT. */
export function isCode(error: unknown, code: string): boolean {
  return error instanceof Error && "code" in error && error.code === code;
}
