export type AnnounceFailure =
  /** This process cannot call the C library, so no announcement will succeed. */
  | { readonly code: "unsupported" }
  /** `systemError` is a name such as `ENETDOWN`. */
  | { readonly code: "sendFailed"; readonly device: string; readonly systemError: string };

/** The message states the cause and the remedy. Callers branch on `failure.code`. */
export class AnnounceError extends Error {
  override readonly name = "AnnounceError";
  readonly failure: AnnounceFailure;

  constructor(failure: AnnounceFailure, options?: ErrorOptions) {
    super(describe(failure), options);
    this.failure = failure;
  }
}

function describe(failure: AnnounceFailure): string {
  if (failure.code === "unsupported") {
    return "cannot send gratuitous ARP or neighbor advertisements without node:ffi, so failover is slow; run the Node.js that is installed with triarch, without --no-experimental-ffi";
  }
  const { device, systemError } = failure;
  const remedy = systemError === "EPERM" ? "run as root or with CAP_NET_RAW" : `check that ${device} is up`;
  return `cannot send on ${device}: ${systemError}; ${remedy}`;
}
