// The containers of examples/seaweedfs/seaweedfs.yaml as processes. The caller has a mount namespace of its own.
import { readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import type { Container, StatefulSet } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { top } from "../support/cluster.ts";

const objects = parseAllDocuments(readFileSync(join(top, "examples/seaweedfs/seaweedfs.yaml"), "utf8"));
const set = objects.map((document) => document.toJS() as StatefulSet).find(({ kind }) => kind === "StatefulSet");

export const { initContainers = [], containers } = assertDefined(set?.spec?.template.spec, "the recipe has pods");

export interface PodOptions {
  readonly name: string;
  /** The directory of its claim. */
  readonly claim: string;
  /** A folder whose `bin` comes first in the PATH of its containers. */
  readonly programs: string;
}

/** @returns arguments for `env`. The container's root is a tmpfs with this machine's programs, and its part of the claim. */
export async function commandOf(container: Container, { name, claim, programs }: PodOptions): Promise<string[]> {
  const { command = [], args = [], env = [], volumeMounts: [mount] = [] } = container;
  const data = mount && join(claim, mount.subPath ?? "");
  if (data !== undefined) await mkdir(data, { recursive: true });
  const script = `
    mount -t tmpfs root /mnt; mkdir /mnt/tmp /mnt/data
    for folder in bin dev etc lib lib64 proc sbin usr; do
      [ -e /$folder ] && mkdir /mnt/$folder && mount --rbind /$folder /mnt/$folder
    done
    mkdir /mnt/programs; mount --bind "$1" /mnt/programs
    [ -z "$2" ] || mount --bind "$2" /mnt/data
    shift 2; PATH=/programs/bin:$PATH exec chroot /mnt "$@"`;
  const variables = env.map((variable) => `${variable.name}=${variable.value ?? name}`);
  const words = [...command, ...args].map((word) => word.replaceAll("$(POD)", name));
  return [...variables, "unshare", "--mount", "sh", "-ec", script, "-", programs, data ?? "", ...words];
}
