import t from "tap";
import { directoryStateOf, localPath, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { localPathClass, localPathVolume, planDirectory } from "../src/index.ts";

const reporting = (report: string): Node => ({
  metadata: { name: "n", annotations: { [localPath.restoredAnnotation]: report } },
});

function provisionedOn(node: Node, phase = "Bound") {
  const volume = localPathVolume({ metadata: { uid: "c" } }, localPathClass, node);
  return { ...volume, metadata: { ...volume.metadata, uid: "v" }, status: { phase } };
}

/** As 0.4.0 stored it. */
function withoutState(volume: PersistentVolume): PersistentVolume {
  const entries = Object.entries(volume.metadata?.annotations ?? {}).filter(([key]) => key !== "triarch.dev/directory");
  return { ...volume, metadata: { ...volume.metadata, annotations: Object.fromEntries(entries) } };
}

t.test("a request lasts until its node has served it", async (t) => {
  const volume = provisionedOn(reporting("all"));
  t.equal(directoryStateOf(volume), "requested");
  t.equal(planDirectory(volume, reporting("all,other=found")), undefined);
  t.match(planDirectory(volume, reporting("all,v=found")), { state: "expected" });
  t.equal(directoryStateOf(provisionedOn(reporting(""))), "requested");
});

t.test("a bound volume is labelled with what it lacks", async (t) => {
  const volume = withoutState(provisionedOn(reporting("")));
  t.strictSame(planDirectory(volume, reporting("all,v=missing")), { state: undefined, missing: "directory" });
  t.strictSame(planDirectory(volume, undefined), { state: undefined, missing: "node" });
  t.equal(planDirectory(provisionedOn(reporting(""), "Released"), undefined), undefined);
});
