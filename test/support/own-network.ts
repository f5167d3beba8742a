const marker = "TRIARCH_TEST_NETWORK";

/**
 * Starts this test file again in a new network namespace that has the addresses. Call it before the first test.
 * @param options `hasOwnMounts` adds a private mount namespace
 */
export function enterOwnNetwork(addresses: readonly string[], { hasOwnMounts = false } = {}): void {
  if (process.env[marker] === String(process.pid)) return;
  const steps = ["ip link set lo up", ...addresses.map((address) => `ip address add ${address} dev lo`), 'exec "$@"'];
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const namespaces = hasOwnMounts ? ["--net", "--mount"] : ["--net"];
  const command = ["env", "unshare", ...namespaces, "sh", "-ec", steps.join("; "), "-", ...program];
  process.execve?.("/usr/bin/env", command, { ...process.env, [marker]: String(process.pid) });
  throw new Error("this platform cannot replace a process");
}
