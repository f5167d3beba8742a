import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { attachLimitFailure } from "../src/volumes/attach-limit.ts";
import { awaitAttachment, type AttachmentContext } from "../src/volumes/csi/attachments.ts";

/** The failure of a pod whose volume was not attached in time. */
async function failureOf(errorCode: number, hasMutableLimit: boolean) {
  let nowMs = 0;
  const context = {
    client: { get: async () => ({ status: { attached: false, attachError: { errorCode } } }) },
    clock: { monotonicMs: () => (nowMs += 60_000) },
    nodeName: "n",
    nodeReporter: { cached: () => undefined },
  } as unknown as AttachmentContext;
  const volume = { driver: "d", volumeHandle: "v", hasMutableLimit };
  const cause = await awaitAttachment(systemPlatform, context, volume, new AbortController().signal).catch(
    (error: unknown) => error,
  );
  return attachLimitFailure(new Error("MountVolume.SetUp failed", { cause }))?.reason;
}

t.test("only an exhausted limit that the driver keeps current fails the pod", async (t) => {
  t.equal(await failureOf(8, true), "VolumeAttachmentLimitExceeded");
  t.equal(await failureOf(8, false), undefined);
  t.equal(await failureOf(14, true), undefined);
});
