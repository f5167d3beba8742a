// The hostPorts of a node's running pods. Its kubelet writes the list and its kube-proxy turns it into rules. The file is on
// tmpfs, so it needs neither the API nor a disk, and like the pods' addresses it does not outlive the boot.
import { LiveFiles } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

export interface HostPortPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Of its sandbox. */
  readonly ips: readonly string[];
  readonly ports: readonly {
    readonly hostPort: number;
    readonly containerPort: number;
    /** In lower case. */
    readonly protocol: string;
    readonly hostIp?: string;
  }[];
}

export interface HostPortList {
  readonly pods: readonly HostPortPod[];
  /** False while the kubelet has not looked at all its pods. */
  readonly isComplete: boolean;
  /** A change shows that the kubelet which runs now keeps the list. After a roll-back, it does not. */
  readonly writtenAtMs: number;
}

const fileName = "host-ports.json";
const formatVersion = 1;

export class HostPortFile {
  readonly #files: LiveFiles<typeof fileName>;

  /** @param proxyStateDir identifies the node; nothing is stored there */
  constructor(platform: Platform, proxyStateDir: string) {
    this.#files = new LiveFiles(platform, proxyStateDir, [fileName]);
  }

  /** It exists after the first write. */
  get folder(): string {
    return this.#files.folder;
  }

  /** @returns undefined if there is no usable list */
  read(): HostPortList | undefined {
    try {
      const stored = JSON.parse(this.#files.read(fileName)) as HostPortList & { readonly formatVersion: number };
      return stored.formatVersion === formatVersion ? stored : undefined;
    } catch {
      return undefined;
    }
  }

  /** @throws Error if the tmpfs is full */
  write(list: HostPortList): void {
    this.#files.write(fileName, JSON.stringify({ formatVersion, ...list }));
  }
}
