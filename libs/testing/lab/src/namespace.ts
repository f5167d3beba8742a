// Network namespaces in which the outer machine's programs run.
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const scriptTimeoutMs = 300_000;

export interface NetworkNamespace {
  /** The command prefix that runs a program here, such as a server for the machines. */
  readonly enter: readonly string[];
  /** @param args are `$1` and so on. @returns the script's standard output */
  run(script: string, ...args: string[]): Promise<string>;
}

/** The test runner's leak check finds it by its name if `resources` is never disposed. */
export async function addNamespace(name: string, resources: AsyncDisposableStack): Promise<NetworkNamespace> {
  await runCommand("ip", ["netns", "add", name], { platform });
  resources.defer(async () => void (await runCommand("ip", ["netns", "del", name], { platform })));
  const enter = ["nsenter", `--net=/run/netns/${name}`];
  return { enter, run: (script, ...args) => runScript(enter, script, args) };
}

export function runScript(enter: readonly string[], script: string, args: readonly string[]): Promise<string> {
  return runCommand("env", [...enter, "sh", "-ec", script, "sh", ...args], { timeoutMs: scriptTimeoutMs, platform });
}
