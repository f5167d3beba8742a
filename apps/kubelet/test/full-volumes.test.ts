import t from "tap";
import {
  fullVolumesAnnotation,
  localPath,
  volumeAnnotations,
  volumeCopies,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { reportFullVolumes, type FullVolumesOptions } from "../src/volumes/full-volumes.ts";

const limitBytes = 100 * 2 ** 20;
const filesMax = 65_536;
const volume: PersistentVolume = {
  metadata: {
    name: "pv",
    uid: "u",
    annotations: {
      [volumeAnnotations.provisionedBy]: localPath.provisioner,
      [volumeAnnotations.selectedNode]: "w1",
      [volumeCopies.limitedAnnotation]: "true",
    },
  },
  spec: { capacity: { storage: "100Mi" }, local: { path: "/v/pv" } },
};

/** @returns a function that runs one check at the given use, and returns the annotation */
function nodeWithVolume() {
  const counts = { patches: 0, programs: 0 };
  let annotations: Record<string, string | null> = {};
  const check = async (percent: number, { files = 1, hasQuotas = true, isPoolFull = false, isHung = false } = {}) => {
    const usedBytes = (limitBytes * percent) / 100;
    const statfs = async () => ({ bsize: 1, bavail: isPoolFull ? 0 : limitBytes - usedBytes, ffree: filesMax - files });
    const quotas = { use: async () => (counts.programs++, { usedBytes, inodesUsed: files }) };
    const options = {
      client: {
        async patch(_ref: unknown, _key: unknown, { metadata }: { metadata: { annotations: typeof annotations } }) {
          counts.patches++;
          annotations = metadata.annotations;
        },
      },
      node: () => ({ metadata: { name: "w1", annotations } }),
      volumes: () => [volume],
      pathOf: () => "/v/pv",
      directories: {
        onLocalPath: (_path: string, work: (platform: object) => Promise<unknown>) =>
          isHung ? Promise.reject(new Error("it does not respond")) : work({ files: { statfs } }),
        pools: { get: () => (hasQuotas ? { quotas } : {}), homeOf: async () => ({ kind: "pooled" }) },
      },
    };
    await reportFullVolumes(options as unknown as FullVolumesOptions);
    return annotations[fullVolumesAnnotation] ?? "";
  };
  return { check, counts };
}

t.test("a volume with room starts no program and writes nothing", async (t) => {
  const { check, counts } = nodeWithVolume();
  t.equal(await check(89), "");
  t.equal(await check(100, { hasQuotas: false }), "", "nor does one whose size is not enforced");
  t.strictSame(counts, { patches: 0, programs: 0 });
});

t.test("it is reported from 90% until it is below 85%", async (t) => {
  const { check, counts } = nodeWithVolume();
  t.equal(await check(91), "u bytes 90");
  t.equal(await check(93), "u bytes 90");
  t.equal(counts.patches, 1);
  t.equal(await check(99.5), "u bytes 100");
  t.equal(await check(0, { isHung: true }), "u bytes 100", "a disk that hangs is no evidence of room");
  t.equal(await check(86), "u bytes 85");
  t.equal(await check(84), "");
});

t.test("its files count, and a full pool does not", async (t) => {
  const { check } = nodeWithVolume();
  t.equal(await check(10, { isPoolFull: true }), "");
  t.equal(await check(10, { files: filesMax }), "u files 100");
});
