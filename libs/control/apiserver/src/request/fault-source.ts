// The interface through which a test injects faults. It consists of functions, so no flag or configuration file can
// provide one, and the programs of a cluster contain no implementation.

export type WriteFault = "conflict" | "timeoutBeforeWrite" | "timeoutAfterWrite";

export interface FaultableWrite {
  readonly verb: string;
  /** For example `deployments.apps/status`. */
  readonly resource: string;
  /** The namespace and the name, as far as the path has them. */
  readonly object: string;
  /** It names a resourceVersion. */
  readonly isConditional: boolean;
}

export interface FaultSource {
  /** Whether a request may get a fault. */
  covers(request: { readonly user: string; readonly userAgent: string; readonly group: string }): boolean;
  faultOf(write: FaultableWrite): Promise<WriteFault | undefined>;
  /** Registers an open watch. @returns a function that removes it */
  onExpiry(expire: () => void): () => void;
}
