// A CRI runtime pulls an image of its own for the first pod. Without it, the node is Ready and starts no pod.
import { messageOf } from "@triarch/base";
import { systemCriEndpoint, tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";

const timeoutMs = 20_000;

/** Pulls it unless the runtime has it. @returns why that failed; undefined also if the runtime does not name one */
export async function sandboxImageProblem(endpoint: string): Promise<string | undefined> {
  const connection = new Connection(endpoint, timeoutMs);
  const image = await sandboxImageOf(connection, endpoint).catch(() => undefined);
  try {
    if (image === undefined) return undefined;
    const present = await connection.call(cri.imageStatus, { image: { image } });
    if (present.image === undefined) await connection.call(cri.pullImage, { image: { image } });
    return undefined;
  } catch (error) {
    return `the runtime cannot pull its sandbox image ${image}, so no pod can start: ${messageOf(error)}`;
  } finally {
    connection.close();
  }
}

export async function sandboxImageOf(connection: Connection, endpoint: string): Promise<string | undefined> {
  const { info } = await connection.call(cri.status, { verbose: true });
  const { sandboxImage } = JSON.parse(info["config"] ?? "{}") as { readonly sandboxImage?: string };
  if (sandboxImage !== undefined || endpoint !== systemCriEndpoint()) return sandboxImage;
  // containerd 2 no longer reports it.
  return /^ *sandbox = ['"](.+)['"]$/m.exec(
    (await tryCommand("containerd", ["config", "dump"], { platform: systemPlatform })).stdout,
  )?.[1];
}
