// Replaces tap's `async-hook-domain`, which hooks every promise in order to tell which test an uncaught error belongs to.
// main.ts gives such an error to the file's root test. Plain `node FILE` names the subtest.
export class Domain {
  destroy(): void {
    // There is no hook to remove.
  }
}
