// Kyverno rejects pods by its policies, through a failover and a restore.
import { readFile } from "node:fs/promises";
import t from "tap";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { AddOnCluster, addOnTimeoutMs as timeout, eventually } from "./add-on-cluster.ts";
import { addOnProgram, imagesIn, needsAddOns } from "./images.ts";

/** By the last part of their images' names. */
const programs: Readonly<Record<string, string>> = {
  kyverno: "kyverno",
  kyvernopre: "kyvernopre",
  "background-controller": "kyverno-background-controller",
  "cleanup-controller": "kyverno-cleanup-controller",
  "reports-controller": "kyverno-reports-controller",
};
const skip =
  needsAddOns("kyverno.yaml", ...Object.values(programs)) || (await needs(needsContainers(), needsKubectl()));
const namespace = "shop";

const requireLabel = (label: string): string => `
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: require-${label}}
spec:
  validationActions: [Deny]
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${namespace}}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
  - expression: "'${label}' in object.metadata.?labels.orValue({})"
    message: the label ${label} is required
`;

async function install(site: AddOnCluster): Promise<void> {
  const manifest = await readFile(addOnProgram("kyverno.yaml"), "utf8");
  for (const tag of imagesIn(manifest)) {
    const program = addOnProgram(programs[/([\w-]+):/.exec(tag)?.[1] ?? ""] ?? tag);
    const instructions = ['ENTRYPOINT ["/main"]', "ENV AWS_EC2_METADATA_DISABLED=true"];
    await site.buildImage(tag, { programs: { "/main": program }, instructions });
  }
  await site.apply("kyverno", manifest);
  await site.untilField(["-n", "kyverno", "deployments"], ".items[*].status.readyReplicas", "1 1 1 1");
}

t.setTimeout(timeout);
await t.test("Kyverno", { skip, timeout }, async (t) => {
  const site = await AddOnCluster.start(t, 1);
  await install(site);
  await site.createNamespace(namespace);

  const createPod = (name: string, labels: readonly string[], ...flags: readonly string[]) => {
    const pod = ["--image=triarch/busybox:local", `--labels=${["app", ...labels].map((key) => `${key}=a`).join()}`];
    return site.cluster.kubectl(["-n", namespace, "run", name, ...pod, ...flags, "--", "sleep", "3000"]);
  };
  /** Adds a policy, which must reject a pod that has only the earlier labels. */
  const enforce = async (label: string, earlier: readonly string[]): Promise<void> => {
    await eventually(`the policy for ${label}`, () => site.apply(namespace, requireLabel(label)).then(() => true));
    const rejection = new RegExp(`admission webhook ".*kyverno.*" denied the request.*the label ${label} is required`);
    await eventually(`Kyverno to require ${label}`, async () => {
      const { stderr } = await createPod("trial", earlier, "--dry-run=server");
      if (!rejection.test(stderr)) throw new Error(stderr || "the pod is accepted");
      return true;
    });
    t.match(await createPod("rejected", earlier), { exitCode: 1, stderr: rejection }, `a pod without ${label}`);
    const accepted = async () => (await createPod(label, [...earlier, label])).exitCode === 0 || undefined;
    t.ok(await eventually(`a pod with ${label}`, accepted));
  };

  await enforce("team", []);
  await site.killLeader(t);
  await enforce("owner", ["team"]);

  await site.restore(t, () => enforce("later", ["team", "owner"]));
  t.equal((await createPod("early", [])).exitCode, 1, "no pod slips through while Kyverno starts again");
  t.comment("the policy that was made after the snapshot is gone");
  await enforce("tier", ["team", "owner"]);
  t.match((await createPod("rejected", ["owner", "tier"])).stderr, "the label team is required");
});
