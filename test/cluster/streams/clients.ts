// The clients' side of the stream tests: kubectl and raw connections, at full speed or behind a slow link.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type Readable, Transform } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from "node:tls";
import { KubeConfig } from "@kubernetes/client-node";
import { cleanEnv } from "../../support/command.ts";

export interface Ending {
  readonly exitCode: number | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export interface Route {
  /** Of the API, on 127.0.0.1. */
  readonly port: number;
  readonly usesWebSockets?: boolean;
}

/** Passes data on at a fixed rate. */
function throttle(bytesPerSecond: number): Transform {
  return new Transform({
    transform: (chunk: Buffer, _encoding, done) =>
      setTimeout(done, (1000 * chunk.length) / bytesPerSecond, null, chunk),
  });
}

export class Clients implements Disposable {
  readonly #kubectl: string;
  readonly #env: Readonly<Record<string, string>>;
  readonly #api: URL;
  readonly #resources = new DisposableStack();
  readonly tls: ConnectionOptions;

  constructor(options: { readonly kubectl: string; readonly kubeconfig: string; readonly folder: string }) {
    const config = new KubeConfig();
    config.loadFromFile(options.kubeconfig);
    const [cluster, user] = [config.getCurrentCluster(), config.getCurrentUser()];
    const decode = (data = ""): Buffer => Buffer.from(data, "base64");
    this.tls = { ca: decode(cluster?.caData), cert: decode(user?.certData), key: decode(user?.keyData) };
    this.#api = new URL(cluster?.server ?? "");
    this.#kubectl = options.kubectl;
    this.#env = { KUBECONFIG: options.kubeconfig, HOME: options.folder };
  }

  /** As on a network, what the link has not yet carried stays in the sender's buffers, and is lost by a reset. */
  async link(downBytesPerSecond = Infinity): Promise<number> {
    const server = createServer({ allowHalfOpen: true }, (client) => {
      const api = connect({ host: this.#api.hostname, port: Number(this.#api.port), allowHalfOpen: true });
      const cut = (): void => [client, api].forEach((socket) => socket.destroy());
      for (const socket of [client, api]) socket.on("error", cut);
      this.#resources.defer(cut);
      client.pipe(api).pipe(throttle(downBytesPerSecond)).pipe(client);
    });
    this.#resources.defer(() => server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

  start({ port, usesWebSockets = true }: Route, args: readonly string[]): ChildProcessWithoutNullStreams {
    const protocol = String(usesWebSockets);
    const choice = { KUBECTL_REMOTE_COMMAND_WEBSOCKETS: protocol, KUBECTL_PORT_FORWARD_WEBSOCKETS: protocol };
    const env = { ...process.env, ...cleanEnv, ...this.#env, ...choice };
    const child = spawn(this.#kubectl, [`--server=https://127.0.0.1:${port}`, ...args], { env });
    child.stdin.on("error", () => undefined);
    this.#resources.defer(() => child.kill("SIGKILL"));
    return child;
  }

  /** @param readFrom the output is not read before it resolves */
  async run(route: Route, args: readonly string[], input?: Readable, readFrom?: Promise<unknown>): Promise<Ending> {
    const child = this.start(route, args);
    const exited = once(child, "exit");
    const stderr = text(child.stderr);
    input?.pipe(child.stdin);
    // Without a listener, Node would discard the output at the exit.
    child.stdout.on("readable", () => undefined);
    await readFrom;
    const stdout = await buffer(child.stdout);
    await exited;
    return { exitCode: child.exitCode, stdout, stderr: await stderr };
  }

  /** Starts `kubectl port-forward`. @returns a function that opens a connection with a behaviour of the pod's program */
  async forward(route: Route, pod: string, podPort: number): Promise<(behaviour: string) => Socket> {
    const child = this.start(route, ["port-forward", "--address=127.0.0.1", pod, `:${podPort}`]);
    child.stderr.resume();
    const port = Number(/127\.0\.0\.1:(\d+)/.exec(String(await once(child.stdout, "data")))?.[1]);
    return (behaviour) => {
      const socket = this.#own(connect({ host: "127.0.0.1", port, allowHalfOpen: true }));
      socket.write(behaviour.padEnd(64));
      return socket;
    };
  }

  /** Upgrades a request. @returns the connection, after the response's head */
  async upgrade({ port }: Route, path: string): Promise<TLSSocket> {
    const raw = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    const socket = this.#own(connectTls({ ...this.tls, host: "127.0.0.1", socket: raw }));
    socket.write(`GET ${path} HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n`);
    let head = "";
    while (!head.endsWith("\r\n\r\n")) {
      const byte = socket.read(1) as Buffer | null;
      if (byte === null) await once(socket, "readable");
      else head += String(byte);
    }
    if (!head.startsWith("HTTP/1.1 101")) throw new Error(head);
    return socket;
  }

  #own<S extends Socket>(socket: S): S {
    this.#resources.defer(() => socket.destroy());
    return socket.on("error", () => undefined);
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}
