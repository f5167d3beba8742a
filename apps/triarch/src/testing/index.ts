// `triarch/testing`: a real Kubernetes API server for a test. The server is a child process, which exits when the caller does.
import { fork, type ChildProcess } from "node:child_process";

export interface TestApiServerOptions {
  /** Port on 127.0.0.1. Default: a free one. */
  readonly port?: number;
  /** Keeps the data in this directory. Default: a temporary one, removed by `stop`. */
  readonly dataDir?: string;
  /** Default: 60,000. */
  readonly startTimeoutMs?: number;
  /** Also runs the controller manager, the scheduler and hollow nodes. */
  readonly controllers?: boolean;
  /** The number of hollow nodes, from 0 to 8. It needs `controllers`. Default: 1. */
  readonly nodes?: number;
  /** Runs three servers behind one URL, and injects faults. */
  readonly faults?: FaultOptions;
}

export type FaultKind = "failover" | "expired-watch" | "conflict" | "unknown-outcome";

export interface FaultOptions {
  /** The same seed gives the same schedule. Default: 1. */
  readonly seed?: number;
  /** Default: all. */
  readonly kinds?: readonly FaultKind[];
  /** Default: prints each fault on standard error. */
  readonly onFault?: (fault: InjectedFault) => void;
}

export interface InjectedFault {
  /** In RFC 3339. */
  readonly time: string;
  readonly kind: FaultKind;
  readonly message: string;
}

export interface TestApiServer {
  /** For example `https://127.0.0.1:41234`. */
  readonly url: string;
  /** The content of an administrator's kubeconfig. */
  readonly kubeconfig: string;
  /** The same kubeconfig as a file, for kubectl and helm. */
  readonly kubeconfigFile: string;
  /** The administrator's bearer token. */
  readonly token: string;
  /** The CA of the serving certificate, in PEM. */
  readonly caCertificate: string;
  /** Resolves when the server has exited. It may be called more than once. */
  stop(): Promise<void>;
}

const logTailLength = 4_000;

/**
 * Starts an API server. By default it has a one-member store, and no scheduler, controllers or nodes.
 * @throws Error with the end of the server's log if it does not start
 */
export async function startTestApiServer(options: TestApiServerOptions = {}): Promise<TestApiServer> {
  const program = new URL(import.meta.url.endsWith(".ts") ? "./test-server.ts" : "./test-server.js", import.meta.url);
  const child = fork(program, [JSON.stringify(options)], {
    // The test runner's loaders and flags are meant for its own process.
    execArgv: [],
    env: { ...process.env, NODE_OPTIONS: "" },
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  const onFault = options.faults?.onFault ?? printFault;
  child.on("message", (message: { readonly fault?: InjectedFault }) => message.fault && onFault(message.fault));
  const connection = await started(child, options.startTimeoutMs ?? 60_000);
  return {
    ...connection,
    stop: async () => {
      if (child.connected) child.disconnect();
      await exited;
    },
  };
}

function printFault({ time, kind, message }: InjectedFault): void {
  process.stderr.write(`${time} ${kind}: ${message}\n`);
}

function started(child: ChildProcess, timeoutMs: number): Promise<Omit<TestApiServer, "stop">> {
  let log = "";
  child.stderr?.on("data", (chunk) => (log = `${log}${String(chunk)}`.slice(-logTailLength)));
  let timer: NodeJS.Timeout;
  return new Promise<Omit<TestApiServer, "stop">>((resolve, reject) => {
    child.once("message", resolve).once("error", reject);
    child.once("close", () => reject(new Error(`the API server did not start: ${log.trim()}`)));
    timer = setTimeout(() => {
      child.kill();
      reject(new Error(`the API server did not start within ${timeoutMs} ms; raise startTimeoutMs\n${log}`));
    }, timeoutMs);
  }).finally(() => clearTimeout(timer));
}
