// Volumes that are made of API objects: configMap, secret, downwardAPI and projected.
import type { Volume } from "@triarch/apimachinery";
import { removeMountedTree } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { ConfigSource } from "../../containers/config-source.ts";
import type { NodeFacts } from "../../containers/downward-api.ts";
import { adoptVolumeOnDisk } from "../../migrations.ts";
import { uidOf } from "../../model/pod-containers.ts";
import type { NodeCertificates } from "../certificates/node-certificates.ts";
import type { NodeDirectories } from "../node-directories.ts";
import { projectedFiles, projectionsOf } from "../projected-files.ts";
import type { VolumePlugin, VolumeRequest } from "../volume-plugin.ts";
import { writeVolumeFiles } from "../volume-writer.ts";

const kinds: readonly (readonly [name: string, field: keyof Volume])[] = [
  ["kubernetes.io/configmap", "configMap"],
  ["kubernetes.io/secret", "secret"],
  ["kubernetes.io/downward-api", "downwardAPI"],
  ["kubernetes.io/projected", "projected"],
];

export function projectedPlugins(
  platform: Platform,
  directories: NodeDirectories,
  inputs: { readonly source: ConfigSource; readonly certificates: NodeCertificates; readonly node: NodeFacts },
): VolumePlugin[] {
  const project = async ({ pod, volume, signal, write }: VolumeRequest, path: string): Promise<void> => {
    const files = await projectedFiles({ pod, volume, ...inputs });
    signal.throwIfAborted();
    const hasCertificate = projectionsOf(volume).some(({ podCertificate }) => podCertificate !== undefined);
    await write(async () => {
      if (hasCertificate) await inputs.certificates.issuerOf(pod).save();
      await writeVolumeFiles(platform, path, files, pod.spec?.securityContext?.fsGroup);
    });
  };
  return kinds.map(([name, field]) => ({
    name,
    supports: ({ volume }) => volume[field] !== undefined,
    async setUp(request) {
      const { pod, volume, inUse } = request;
      const onDisk = directories.disk(uidOf(pod), "volumes", volume.name);
      const adopted = await adoptVolumeOnDisk(platform, { path: onDisk, readOnly: true, inUse });
      if (adopted !== undefined) return adopted;
      await removeMountedTree(onDisk, { platform });
      const path = directories.memory(uidOf(pod), "volumes", volume.name);
      await project(request, path);
      return { path, readOnly: true };
    },
    refresh: (request, { path }) => project(request, path),
  }));
}
