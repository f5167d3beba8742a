import t from "tap";
import { seededRng } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { defaultProfile } from "@triarch/scheduling";
import { loadConfig, parseConfig } from "../src/config/load.ts";

const header = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
const withArgs = (name: string, args: string) => `profiles: [{pluginConfig: [{name: ${name}, args: {${args}}}]}]`;
const sample = `${header}
percentageOfNodesToScore: 30
parallelism: 4
leaderElection: {leaseDuration: 1m}
profiles:
- plugins:
    multiPoint: {disabled: [{name: NodePorts}, {name: DefaultPreemption}]}
    preScore: {disabled: [{name: PodTopologySpread}]}
    score: {disabled: [{name: "*"}], enabled: [{name: ImageLocality, weight: 7}]}
  pluginConfig: [{name: InterPodAffinity, args: {kind: InterPodAffinityArgs, hardPodAffinityWeight: 5}}]`;

t.test("absent and null fields take the defaults", async (t) => {
  for (const body of ["", "profiles:", "profiles: [{pluginConfig: [{name: NodeResourcesFit}]}]"]) {
    t.same(parseConfig(header + body).profiles, [defaultProfile]);
  }
});

t.test("plugins, weights and arguments are merged into the defaults", async (t) => {
  const {
    profiles: [profile],
    flags,
    ignoredFields,
  } = parseConfig(sample);
  t.has(profile, { percentageOfNodesToScore: 30, preempts: false, args: { hardPodAffinityWeight: 5 } });
  t.same(
    [...(profile?.scores ?? [])].map(([name, { weight }]) => [name, weight]),
    [["ImageLocality", 7]],
  );
  t.same(
    [...defaultProfile.filters.keys()].filter((name) => !profile?.filters.has(name)),
    ["NodePorts"],
  );
  t.same([flags.leaderElectLeaseDuration, ignoredFields], [60_000, ["parallelism"]]);
});

t.test("an invalid file is rejected with the offending field", async (t) => {
  for (const [body, message] of [
    ["profile: []", "profile: unknown field"],
    ["percentageOfNodesToScore: 101", "percentageOfNodesToScore: "],
    ["podInitialBackoffSeconds: 11", "podMaxBackoffSeconds: must be at least"],
    ["extenders: [{}]", "extenders are not supported"],
    ["leaderElection: {retryPeriod: soon}", "leaderElection.retryPeriod: expected a positive duration"],
    ["profiles: [{}, {}]", 'profiles[1]: duplicate "default-scheduler"'],
    ["profiles: [{plugins: {score: {enabled: [{name: NodePorts}]}}}]", "profiles[0].plugins.score.enabled[0].name: "],
    ['profiles: [{plugins: {bind: {disabled: [{name: "*"}]}}}]', "plugins.bind: DefaultBinder must be enabled"],
    ["profiles: [{plugins: {preFilter: {disabled: [{name: NodePorts}]}}}]", "also disable NodePorts under filter"],
    [withArgs("Other", ""), "profiles[0].pluginConfig[0].name: "],
    [withArgs("VolumeBinding", "timeout: 1"), "pluginConfig[0].args.timeout: unknown field"],
    [
      withArgs("NodeResourcesFit", "scoringStrategy: {type: RequestedToCapacityRatio}"),
      "requestedToCapacityRatio: must be set",
    ],
  ] as const) {
    t.throws(() => parseConfig(header + body), { message });
  }
  await t.rejects(loadConfig(systemPlatform, "absent.yaml"), { message: "absent.yaml: cannot be read (ENOENT)" });
});

t.test("a damaged file never crashes the validation", async (t) => {
  const rng = seededRng(1);
  const errors = new Set<string>();
  for (let i = 0; i < 150; i++) {
    const offset = rng.int(sample.length);
    try {
      parseConfig(sample.slice(0, offset) + sample.slice(offset + 1 + rng.int(12)));
    } catch (error) {
      errors.add((error as Error).name);
    }
  }
  t.same([...errors].sort(), ["ConfigFileError"]);
});
