import t from "tap";
import type { ContainerRecord, ContainerResources } from "@triarch/cri";
import { resizeStep } from "../src/containers/resize.ts";

t.test("a weight that the runtime has dropped is not applied again and again", async (t) => {
  const container = { name: "app", resources: { requests: { cpu: "1" } } };
  const stepFor = (resources: ContainerResources) => resizeStep(container, { resources } as ContainerRecord);
  t.equal(stepFor({}), undefined);
  t.equal(stepFor({ cpuShares: 1024 }), undefined);
  t.equal(stepFor({ cpuShares: 2 }), "update");
});
