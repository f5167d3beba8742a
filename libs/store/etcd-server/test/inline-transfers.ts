// Runs the backups' transfers on this thread. Each session and each review of a policy starts a transfer thread, and a
// real one takes most of a second to load the sources.
import { EventEmitter, once } from "node:events";
import { MessageChannel, type MessagePort } from "node:worker_threads";
import { systemPlatform, type Platform, type Thread } from "@triarch/platform";

export const inlineTransfers: Platform = {
  ...systemPlatform,
  threads: { ...systemPlatform.threads, start: (module) => new InlineThread(module) as unknown as Thread },
};

/** The part of `Worker` that `TransferThread` uses. Every message gets one response. */
class InlineThread extends EventEmitter {
  readonly #port: MessagePort;
  #callsInFlight = 0;

  constructor(module: URL | string) {
    super();
    const { port1, port2 } = new MessageChannel();
    this.#port = port1.on("message", (response: unknown) => {
      this.#callsInFlight -= 1;
      this.emit("message", response);
    });
    const platform = { ...systemPlatform, threads: { ...systemPlatform.threads, parentPort: port2 } };
    void import(String(module)).then(({ main }: { main: (platform: Platform) => void }) => main(platform));
  }

  postMessage(request: unknown): void {
    this.#callsInFlight += 1;
    this.#port.postMessage(request);
  }

  /** It cannot abort a call, and so waits for it. A test of a transfer that hangs needs a real thread. */
  async terminate(): Promise<void> {
    while (this.#callsInFlight > 0) await once(this, "message");
    this.#port.close();
  }
}
