// Where tests keep third-party programs. All checkouts of one user share it.
import { homedir } from "node:os";
import { join } from "node:path";

export function testCache(): string {
  return join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "triarch-tests");
}

/** The folder that `npm run test:programs` fills. */
export function programsFolder(): string {
  return process.env["TRIARCH_ADDONS"] ?? join(testCache(), "programs");
}
