// Notifies systemd when the host is ready, and reports what it is waiting for until then.
import { serialQueue } from "@triarch/base";
import { tryCommand } from "@triarch/machine";
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

/** Does nothing outside a unit. Node has no datagram sockets in the Unix domain, so it runs systemd-notify. */
export class ServiceNotifier {
  readonly #platform: Platform;
  readonly #socket: string | undefined;
  readonly #logger: Logger;
  readonly #inTurn = serialQueue();
  #isReady = false;
  #status = "";

  /** Removes NOTIFY_SOCKET from `env`, so that no child process sends notifications for the unit. */
  constructor(platform: Platform, env: NodeJS.ProcessEnv, logger: Logger) {
    this.#platform = platform;
    this.#socket = env["NOTIFY_SOCKET"];
    this.#logger = logger;
    delete env["NOTIFY_SOCKET"];
  }

  /** Sends only changes. One that fails is sent again by the next call. */
  update(status: string, isReady: boolean): Promise<void> {
    return this.#inTurn(async () => {
      const becomesReady = isReady && !this.#isReady;
      if (this.#socket === undefined || (status === this.#status && !becomesReady)) return;
      const args = [`--status=${printable(status)}`, ...(becomesReady ? ["--ready"] : [])];
      const options = { env: { NOTIFY_SOCKET: this.#socket }, timeoutMs: 10_000 };
      const { exitCode, stderr } = await tryCommand("systemd-notify", args, { ...options, platform: this.#platform });
      if (exitCode !== 0) return this.#logger.warn({ exitCode }, `cannot notify systemd: ${stderr.trim()}`);
      this.#status = status;
      this.#isReady ||= isReady;
    });
  }
}
