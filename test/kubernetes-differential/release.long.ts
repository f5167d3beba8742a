// Compares triarch with the real kube-apiserver of the release that it implements. The first run builds that server.
import { kubernetesVersion } from "@triarch/apimachinery";
import { hasCommand } from "@triarch/machine";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { compareWithRelease } from "../../tools/kubernetes/compare/command.ts";
import { reportText } from "../../tools/kubernetes/compare/report.ts";

const timeout = 80 * 60_000;
const skip = (await hasCommand("go", { platform })) ? false : "go is not on PATH";
const version = kubernetesVersion.gitVersion.slice(1);

t.setTimeout(timeout);
t.test(`10,000 objects have no unexplained difference from Kubernetes ${version}`, { skip, timeout }, async (t) => {
  const options = { objects: 10_000, seed: 1, only: [], onProgress: (text: string) => t.comment(text) };
  const comparison = await compareWithRelease(version, options);
  const { objects, accepted, protobuf, updates, neverAccepted } = comparison.statistics;
  t.equal(comparison.unexplained.length, 0, "every difference is known", { report: reportText(version, comparison) });
  t.equal(objects, options.objects);
  t.strictSame(neverAccepted, [], "each resource has an accepted object");
  for (const [name, count] of Object.entries({ accepted, rejected: objects - accepted, protobuf, updates })) {
    t.ok(count > objects / 5, `${name}: ${count}`);
  }
});
