// Replaces tap's `async-hook-domain`, which hooks every promise in order to tell which test an uncaught error belongs to.
// Here such an error goes to the root test, whose domain is the first. Plain `node FILE` names the subtest.
type ErrorHandler = (error: unknown, origin: string) => void;

let hasRoot = false;

export class Domain {
  readonly onerror: ErrorHandler;

  constructor(onerror: ErrorHandler) {
    this.onerror = onerror;
    if (!hasRoot) process.on("uncaughtException", onerror);
    hasRoot = true;
  }

  /** Once the root test has ended, an uncaught error crashes the process. */
  destroy(): void {
    process.off("uncaughtException", this.onerror);
  }
}
