// The cluster's extra flags beside a host's own.
import t from "tap";
import { seededRng } from "@triarch/base";
import { SharedFiles } from "@triarch/host-files";
import {
  disagreements,
  flagsByName,
  planRollout,
  settingList,
  withClusterFlags,
  type DesiredHost,
  type HostSettings,
  type Settings,
} from "@triarch/plans";
import { usageError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { adoptedSettings, settingsAfter, settingsProblems } from "../src/reconcile/apply-settings.ts";

const flags = (...list: string[]): Settings => (list.length > 0 ? { "kubelet-arg": list } : {});
const inEffect = (values: Settings) => Object.fromEntries(flagsByName(settingList(values, "kubelet-arg")));
const agent = (settings: HostSettings) => ({ name: "a1", role: "agent", settings }) as DesiredHost;
const target = (values: Settings) => ({ values, generation: 2, mayApply: true });
const accept = async (): Promise<void> => undefined;
const source = {
  files: new SharedFiles("/unused", { platform: systemPlatform }),
  fetchFile: undefined,
  validateVirtualIp: accept,
  validateFlags: accept,
};

t.test("after any changes and restarts, a host has the cluster's flags and, over them, its own", async (t) => {
  const rng = seededRng(1);
  const some = () => Array.from({ length: rng.int(4) }, () => `${"--".repeat(rng.int(2))}f${rng.int(3)}=${rng.int(2)}`);
  let [own, cluster] = [some(), [] as string[]];
  let settings: HostSettings = { values: flags(...own), shared: {} };
  const [actual, expected] = [[] as object[], [] as object[]];
  for (let step = 0; step < 200; step++) {
    const kind = rng.int(3);
    if (kind === 0) own = some();
    else cluster = some();
    if (kind === 0) settings = { ...settings, values: withClusterFlags({ "kubelet-arg": own }, settings.shared) };
    else if (kind === 1) settings = await settingsAfter(agent(settings), target(flags(...cluster)), source);
    else settings = await adoptedSettings(agent(settings), { names: [], values: flags(...cluster) }, source);
    actual.push(inEffect(settings.values));
    expected.push({ ...inEffect(flags(...cluster)), ...inEffect(flags(...own)) });
  }
  t.strictSame(actual, expected);
});

t.test("values that 0.5.0 stored from the cluster are not the host's own", async (t) => {
  const stored = agent({ values: flags("max-pods=50"), shared: flags("max-pods=50") });
  t.same((await settingsAfter(stored, target(flags("max-pods=60")), source)).values, flags("max-pods=60"));
  t.same((await settingsAfter(stored, target({}), source)).values, {});
});

t.test("only another value for a flag of the cluster is a disagreement, and it does not spread", async (t) => {
  const shared = flags("a=1");
  t.same(disagreements("agent", flags("a=1", "b=2"), shared), []);
  t.same(disagreements("agent", flags("a=1", "--a=2"), shared), ["kubelet-arg"]);
  const settings = { inEffect: flags("a=1", "a=2", "b=2"), shared, isOnTrial: false, failure: undefined };
  const own = { name: "s1", state: { kind: "ready" }, settings } as const;
  const status = {
    storeId: "1",
    observedGeneration: 1,
    phase: "Complete",
    target: shared,
    settled: shared,
    message: "",
  } as const;
  const view = {
    spec: shared,
    generation: 1,
    problem: undefined,
    status,
    own,
    voters: [{ name: "s1", report: own }],
    turnAgeMs: 0,
  };
  t.same(planRollout({ ...view, storeId: "1" }), {});
  t.same(planRollout({ ...view, spec: {}, storeId: "restored" }), { spec: shared });
});

t.test("a bad flag starts no trial, and is reported while the cluster has it", async (t) => {
  const bad = target(flags("typo=1"));
  const validateFlags = () => Promise.reject(usageError("unknown option"));
  const after = await settingsAfter(agent({ values: flags("a=1"), shared: {} }), bad, { ...source, validateFlags });
  t.same([after.values, after.trial], [flags("a=1"), undefined]);
  t.match(settingsProblems(agent(after), bad), [/unknown option/]);
  t.same(settingsProblems(agent(after), target({})), []);
});
