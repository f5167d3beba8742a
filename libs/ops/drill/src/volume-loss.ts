// The scenario `volume-loss`: a volume of the drill moves to a node, which is then unplugged, so that its standby takes over.
import { moveVolume, readClaimFacts, type LocalClaim } from "@triarch/admin";
import { standbyLack } from "@triarch/plans";
import type { Progress } from "@triarch/reporting";
import { watchForecast } from "./forecast-watch.ts";
import { chooseNode, lossTiming } from "./machine-loss.ts";
import type { Drill, Scenario } from "./scenario.ts";
import { moveCheck, promotionCheck } from "./volume-loss-checks.ts";
import { VolumeWriter, type WriterState } from "./volume-writer.ts";

/** A node's first volume waits for its pool. */
const stepMsMax = 120_000;
/** Each sample lists the volumes and the nodes. */
const sampleMs = 400;
const silent: Progress = { step: (_title, work) => work({ detail: () => undefined }), note: () => undefined };

export const volumeLoss: Scenario = {
  name: "volume-loss",
  description:
    "move a volume to a node and unplug that; the move must lose nothing, and the standby no more than forecast",
  needs: ["two nodes", "node failover", "standbys"],
  losesServers: true,
  hasPlainWorkload: true,
  onlyByName: true,
  deadlineMs: 600_000,
  run,
};

async function run(drill: Drill): Promise<void> {
  const { name, hasOwnAddress } = await chooseNode(drill);
  const writer = new VolumeWriter(drill);
  await writer.create();
  const first = await drill.until("the drill's volume to be written", () => writer.read(), stepMsMax);
  await awaitStandby(drill, writer, first);
  const elsewhere = first.node === name ? await move(drill, writer, first, undefined) : first;
  const last = await drill.until("a write", () => writer.read());
  const moved = await move(drill, writer, elsewhere, name);
  drill.addChecks([moveCheck(last, moved)]);
  await awaitStandby(drill, writer, moved);

  const { durationMs } = await lossTiming(drill, name);
  const watch = await watchForecast(drill, name);
  const forecast = watch.claims.find((claim) => `${claim.namespace}/${claim.name}` === writer.claim);
  if (forecast?.standby?.isAutomatic !== true)
    throw new Error(`by \`triarch forecast\`, no standby would take over from ${name}; no fault was injected`);
  await drill.until("a write", () => writer.read());
  const lostAtMs = await drill.loseMachine({ name, hasOwnAddress }, durationMs);
  const promote = async (): Promise<void> => {
    const after = await drill.until(`the standby to replace ${name}`, () => writer.read(moved.uid), durationMs);
    drill.evidence.outages = { StatefulSet: { atMs: lostAtMs, untilMs: after.atMs } };
    const seen = writer.seen.filter(({ uid }) => uid === moved.uid);
    drill.addChecks([promotionCheck(seen, after, { lostAtMs, forecast })]);
  };
  drill.addChecks(await watch.during(promote(), { atMs: lostAtMs, untilMs: lostAtMs + durationMs }));
  await drill.heal();
}

/** @param node default: that of its standby. @returns the first state of the pod's successor */
async function move(drill: Drill, writer: VolumeWriter, { uid }: WriterState, node: string | undefined) {
  const { access, client, signal } = drill;
  const context = { platform: access.platform, client, progress: silent, announce: () => undefined, signal };
  await moveVolume(writer.claim, node, context);
  return drill.until("the drill's pod to start after its move", () => writer.read(uid), stepMsMax);
}

/** Until it has writes of this pod. The writes are sampled meanwhile, so that the time of each is known. */
async function awaitStandby(drill: Drill, writer: VolumeWriter, { atMs }: WriterState): Promise<void> {
  const isCurrent = async (): Promise<boolean> => {
    await drill.access.platform.timers.sleep(sampleMs, { signal: drill.signal });
    await writer.read();
    const claims = await readClaimFacts(drill.client);
    const { standby } = claims.find((facts): facts is LocalClaim => facts.claim === writer.claim) ?? {};
    const lack = standby && standbyLack(standby, Date.now());
    if (lack !== undefined) throw new Error(lack);
    return (standby?.atMs ?? 0) > atMs;
  };
  await drill.until("the standby of the drill's volume; no fault was injected", isCurrent, stepMsMax);
}
