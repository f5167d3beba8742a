// Installers of CSI drivers, such as Longhorn's, search /proc for a process named `kubelet` and read its --root-dir. This
// kubelet is `node`, and on an agent only a thread. So an idle shell has that name and flag for as long as it runs.
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

/** It ends with its standard input, so also when the kubelet is killed. */
const script = "read -r _ # tells CSI installers the root folder of triarch's kubelet";

export function markRootDir(platform: Platform, rootDir: string, logger: Logger): AsyncDisposable {
  const child = platform.programs.spawn("/bin/sh", ["-c", script, "--root-dir", rootDir], {
    argv0: "kubelet",
    stdio: ["pipe", "ignore", "ignore"],
  });
  child.once("error", (error) => logger.warn({ error }, "CSI installers cannot detect the kubelet's root folder"));
  const closed = new Promise((resolve) => child.once("close", resolve));
  return {
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await closed;
    },
  };
}
