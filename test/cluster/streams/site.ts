// The pods of the stream tests, and the folder that they share with the test.
import { createHash, randomBytes } from "node:crypto";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { until } from "../../support/until.ts";
import { Clients, type Route } from "./clients.ts";

/** Lines of text, so that it can be a log. */
export const payload = Buffer.from(
  randomBytes(2_250_000)
    .toString("base64")
    .replaceAll(/.{1000}/g, "$&\n"),
);
export const digestOf = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
/** The payload takes 110 s, which is more than every timeout of a connection on the way, and fits into its buffers. */
const slowBytesPerSecond = payload.length / 110;
export const program = ["/node", "/shared/program.mts"] as const;

export interface Site extends Disposable {
  readonly clients: Clients;
  readonly folder: string;
  readonly fast: Route;
  readonly slow: Route;
  /** Waits for what the pod's program records under this name. */
  recorded(name: string): Promise<string>;
}

export async function openSite(access: ConstructorParameters<typeof Clients>[0]): Promise<Site> {
  const folder = join(access.folder, "shared");
  await mkdir(folder);
  await writeFile(join(folder, "payload"), payload);
  await copyFile(join(import.meta.dirname, "pod-program.ts"), join(folder, "program.mts"));
  const clients = new Clients(access);
  const [fast, slow] = [{ port: await clients.link() }, { port: await clients.link(slowBytesPerSecond) }];
  const items = [
    pod(folder, "server", [...program, "serve", "7000"]),
    pod(folder, "on-host", [...program, "serve", "17100"], { hostNetwork: true }),
    pod(folder, "logger", ["sh", "-c", "cat /shared/payload; sleep 1000"]),
    ...["websocket", "spdy"].flatMap((protocol) => [
      pod(folder, `printer-${protocol}`, ["sh", "-c", "read go; cat /shared/payload; sleep 3"]),
      pod(folder, `summer-${protocol}`, ["sh", "-c", "sum=$(sha256sum); sleep 35; echo $sum"]),
      pod(folder, `filler-${protocol}`, [...program, "fill", `attach-${protocol}`]),
    ]),
  ];
  const manifest = Readable.from(JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  for (const [args, input] of [
    [["apply", "-f", "-"], manifest],
    [["wait", "--for=condition=Ready", "--timeout=180s", "pod", "--all"], undefined],
  ] as const) {
    const { exitCode, stderr } = await clients.run(fast, args, input);
    if (exitCode === 0) continue;
    clients[Symbol.dispose]();
    throw new Error(stderr);
  }
  const recorded = (name: string): Promise<string> =>
    until(name, 150_000, async () => (await readFile(join(folder, name), "utf8")) || undefined);
  return { clients, folder, fast, slow, recorded, [Symbol.dispose]: () => clients[Symbol.dispose]() };
}

function pod(folder: string, name: string, command: readonly string[], spec: object = {}): object {
  const libraries = process.arch === "x64" ? ["/lib", "/lib64"] : ["/lib"];
  const mounts = [...libraries.map((path) => [path, path]), [process.execPath, "/node"], [folder, "/shared"]];
  const volumeMounts = mounts.map(([path, mountPath], i) => ({ name: `v${i}`, mountPath, readOnly: path !== folder }));
  const port = Number(command.at(-1)) + 1;
  const probe = command.includes("serve") ? { readinessProbe: { tcpSocket: { port }, periodSeconds: 2 } } : {};
  const container = { name, image: "triarch/busybox:local", command, stdin: true, stdinOnce: true, volumeMounts };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name },
    spec: {
      ...spec,
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      containers: [{ ...container, ...probe }],
      volumes: mounts.map(([path], i) => ({ name: `v${i}`, hostPath: { path } })),
    },
  };
}
