// The log files of a node's containers, in the layout that log shippers expect of Kubernetes.
//   pods/NAMESPACE_POD_UID/CONTAINER/ATTEMPT.log   after a rotation also ATTEMPT.log.1
//   containers/POD_NAMESPACE_CONTAINER-ID.log      a link to it
import { dirname, relative, resolve } from "node:path";
import { confinedNames } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { PodIdentity } from "../container-runtime.ts";

/** Keeps each file name below the limit of 255 bytes. */
const podNameLengthMax = 140;
const linkPrefixLengthMax = 180;

export function rotatedFile(logPath: string): string {
  return `${logPath}.1`;
}

export class LogLayout {
  readonly #platform: Platform;
  readonly pods: string;
  readonly #links: string;

  constructor(logDir: string, { platform }: WithPlatform) {
    this.#platform = platform;
    this.pods = resolve(logDir, "pods");
    this.#links = resolve(logDir, "containers");
  }

  podDirectory({ namespace, name, uid }: PodIdentity): string {
    return confinedNames(this.pods, `${namespace}_${name.slice(0, podNameLengthMax)}_${uid}`);
  }

  linkOf(pod: PodIdentity, { name, id }: { readonly name: string; readonly id: string }): string {
    const prefix = `${pod.name}_${pod.namespace}_${name}`.slice(0, linkPrefixLengthMax);
    return confinedNames(this.#links, `${prefix}-${id}.log`);
  }

  /** Creates the container's link in `containers/`, unless it is right. */
  async link(link: string, file: string): Promise<void> {
    const { files } = this.#platform;
    const target = relative(dirname(link), file);
    if ((await files.readlink(link).catch(ignoring("ENOENT", "EINVAL"))) === target) return;
    await files.mkdir(this.#links, { recursive: true });
    await files.rm(link, { force: true });
    await files.symlink(target, link).catch(ignoring("EEXIST"));
  }
}

/** A rejection handler that passes on every error but those with these codes. */
export function ignoring(...codes: readonly string[]): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
    return undefined;
  };
}
