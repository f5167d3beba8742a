// The floor of an operation: the same client against a Node server that only repeats triarch's recorded responses. No
// server in TypeScript can be faster, and a write also needs its sync and its round trip.
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";

export type ReplayMode = "forward" | "record" | "replay";

export interface Http2Config {
  readonly protocol: "http2";
  /** Its own certificate. */
  readonly files: { readonly cert: string; readonly key: string };
  readonly upstream: {
    readonly url: string;
    readonly tls: Readonly<Record<"ca" | "cert" | "key", string | undefined>>;
  };
}

export type ReplayConfig = Http2Config | { readonly protocol: "dns"; readonly upstreamPort: number };

export interface Replay {
  readonly pid: number;
  readonly port: number;
  /** The next request that is forwarded drops the recordings. */
  readonly switchTo: (mode: ReplayMode) => Promise<void>;
}

export async function startReplay(resources: AsyncDisposableStack, config: ReplayConfig): Promise<Replay> {
  const child = fork(join(import.meta.dirname, "replay-server.ts"), [JSON.stringify(config)]);
  resources.defer(() => void child.kill("SIGKILL"));
  const [port] = (await once(child, "message")) as [number];
  return {
    pid: child.pid ?? 0,
    port,
    switchTo: async (mode) => {
      child.send(mode);
      await once(child, "message");
    },
  };
}
