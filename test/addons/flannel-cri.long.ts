import t from "tap";
import { addOnTimeoutMs as timeout } from "./add-on-cluster.ts";
import { needsFlannel, testFlannel } from "./flannel.ts";

t.setTimeout(timeout);
await t.test("Flannel on containerd", { skip: await needsFlannel(), timeout }, (t) => testFlannel(t, "containerd"));
