// Lists Docker's images, and loads archives.
import { imageNames, type ImageStore } from "@triarch/cri";
import { streamIntoDocker } from "@triarch/machine";
import { unlessMissing, type Engine } from "./engine.ts";
import { usesContainerdStore, type EngineInfo } from "./engine-info.ts";

/** The newest images are searched for layers. Those of the others are downloaded again. */
const searchedImagesMax = 200;

export function dockerImageStore(engine: Engine, pauseImage: string): ImageStore {
  const list = () => engine.call("list images", (abortSignal) => engine.docker.listImages({ abortSignal }));
  return {
    archiveFormat: "docker",
    sandboxImage: () => Promise.resolve(pauseImage),
    async list() {
      return (await list()).map(({ Id, RepoDigests, RepoTags, Size }) => ({
        id: Id,
        names: imageNames({ digests: RepoDigests ?? [], tags: RepoTags ?? [] }),
        sizeBytes: Size,
      }));
    },
    async load(archive, signal) {
      await streamIntoDocker(engine.docker, archive, signal);
    },
    // Docker's own store does not open a layer that it has on the same parents. containerd's needs every file.
    async missingLayers(layers) {
      if (usesContainerdStore((await engine.call("info", () => engine.docker.info())) as EngineInfo)) return layers;
      let sharedCount = 0;
      for (const { Id } of (await list()).slice(0, searchedImagesMax)) {
        const image = await unlessMissing(engine.call("inspect image", () => engine.docker.getImage(Id).inspect()));
        const firstOther = layers.findIndex(({ diffId }, index) => diffId !== image?.RootFS.Layers?.[index]);
        if (firstOther === -1) return [];
        sharedCount = Math.max(sharedCount, firstOther);
      }
      return layers.slice(sharedCount);
    },
  };
}
