import t from "tap";
import { copyReportAnnotation, localPath, volumeAnnotations, withHolding } from "@triarch/apimachinery";
import type { ResourceRef } from "@triarch/client";
import { Registry } from "@triarch/telemetry";
import type { ControllerContext } from "../src/controller.ts";
import { withStandbyGauges } from "../src/controllers/volume-standby-gauges.ts";

t.test("the gauges have each standby's lag while the controller runs", async (t) => {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: "w1",
  };
  const persistentvolumes = ["late", "none"].map((name) =>
    withHolding(
      { metadata: { name, annotations }, spec: { claimRef: { namespace: "shop", name } }, status: { phase: "Bound" } },
      { generation: 0, lagMs: 60_000, standby: "w2", chosenAtMs: 0 },
    ),
  );
  const copies = [{ volume: "late", kind: "standby", copy: "c", atMs: 50_000 }];
  const nodes = [{ metadata: { name: "w2", annotations: { [copyReportAnnotation]: JSON.stringify({ copies }) } } }];
  const get = ({ resource }: ResourceRef) => ({ lister: { list: () => ({ persistentvolumes, nodes })[resource] } });
  const registry = new Registry();
  const context = { informers: { get }, registry, clock: { nowMs: () => 200_000 } } as unknown as ControllerContext;
  let exposed = "";
  const run = async (): Promise<void> => void (exposed = await registry.metrics());
  await withStandbyGauges(context, { name: "test", run }).run(new AbortController().signal);
  t.strictSame(exposed.match(/^triarch.*/gm), [
    'triarch_volume_standby_lag_seconds{namespace="shop",persistentvolumeclaim="late"} 150',
    'triarch_volume_standby_missing{namespace="shop",persistentvolumeclaim="late"} 0',
    'triarch_volume_standby_missing{namespace="shop",persistentvolumeclaim="none"} 1',
    'triarch_volume_standby_faults{fault="missing"} 0',
    'triarch_volume_standby_faults{fault="behind"} 1',
  ]);
  t.notMatch(await registry.metrics(), "triarch_volume");
});
