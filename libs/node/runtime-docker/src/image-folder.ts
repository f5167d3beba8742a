// Where an engine keeps its images. From Docker 29 on that is containerd's store, whose folder only containerd knows.
import { existsSync } from "node:fs";
import type Docker from "dockerode";
import { method, socketClient } from "@triarch/grpc";
import { field, message } from "@triarch/protobuf";
import { usesContainerdStore, type EngineInfo } from "./engine-info.ts";

const timeoutMs = 20_000;
/** For an engine that does not name its containerd: one that it has started itself, or else the system's. */
const usualSockets = ["/run/docker/containerd/containerd.sock", "/run/containerd/containerd.sock"];

const plugin = message({ type: field.string(1), id: field.string(2), exports: field.stringMap(5) });
export const listPlugins = method(
  "/containerd.services.introspection.v1.Introspection/Plugins",
  message({}),
  message({ plugins: field.list(1, plugin) }),
);

/** In the engine's own version of the API, because those before 1.46 omit its containerd. */
export function readEngineInfo(docker: Docker, abortSignal?: AbortSignal): Promise<EngineInfo> {
  const modem = docker.modem as { version?: string | undefined };
  const { version } = modem;
  // dockerode accepts a signal here, although its types do not say so. It reads the version before it returns.
  const untyped: { info(options: object): unknown } = docker;
  modem.version = undefined;
  try {
    return untyped.info({ abortSignal }) as Promise<EngineInfo>;
  } finally {
    modem.version = version;
  }
}

/** The folder of unpacked images and of the containers' writable layers. @throws Error if containerd does not respond */
export async function imageFolderOf(info: EngineInfo): Promise<string | undefined> {
  if (!usesContainerdStore(info)) return info.DockerRootDir;
  const socket = info.Containerd?.Address || usualSockets.find((path) => existsSync(path));
  if (socket === undefined) return info.DockerRootDir;
  const client = socketClient(socket.replace(/^unix:\/\//, ""));
  try {
    const { plugins } = await client.call(listPlugins, {}, { timeoutMs });
    const rootOf = (type: string, id: string | undefined): string | undefined =>
      plugins.find((found) => found.type === `io.containerd.${type}.v1` && found.id === id)?.exports["root"];
    // A snapshotter that runs as another process need not name a folder.
    return rootOf("snapshotter", info.Driver) ?? rootOf("content", "content") ?? info.DockerRootDir;
  } catch (cause) {
    const problem = `Docker's containerd at ${socket} does not say where it keeps images (${(cause as Error).message})`;
    throw new Error(`${problem}; see \`systemctl status containerd\``, { cause });
  } finally {
    client.close();
  }
}
