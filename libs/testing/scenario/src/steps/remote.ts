// An administrator's own machine, which has nothing but a kubeconfig.
import { lastLines } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";

const file = "admin.kubeconfig";
const commands = [
  "status",
  "member list",
  "config get",
  "kubeconfig list",
  "snapshot schedule",
  "snapshot list",
  "secrets-encryption status",
  "snapshot save saved.db",
  "doctor --cluster",
];
const proxySeconds = 10;

export async function administerRemotely(site: Site, kubeconfig: string): Promise<void> {
  const laptop = await site.newHost("laptop", "agent");
  try {
    await laptop.machine.write(file, kubeconfig);
    await laptop.triarch("kubeconfig", "renew", file);
    for (const line of commands) {
      // `status` and `doctor` exit with 1 for a problem that another step causes, or for hollow nodes.
      const { exitCode, output } = await laptop.attempt([...line.split(" "), `--kubeconfig=${file}`]);
      expect(
        exitCode === 0 || (exitCode === 1 && !/^error: /m.test(output)),
        `\`triarch ${line}\` failed: ${lastLines(output)}`,
      );
    }
    const { output } = await laptop.attempt(["proxy", `--kubeconfig=${file}`], proxySeconds);
    expect(output.includes("127.0.0.1:7443"), `the proxy did not start: ${lastLines(output)}`);
  } finally {
    await laptop.machine.destroy();
  }
}
