// Finds the permissions that a role grants and its author does not hold.
import t from "tap";
import { createAuthorizer, missingRights, type PolicyRule } from "@triarch/auth";
import { seededRng } from "@triarch/base";
import { ruleAllows } from "../src/policy-rule.ts";

const held: readonly PolicyRule[] = [
  { verbs: ["get", "list"], apiGroups: [""], resources: ["pods"] },
  { verbs: ["get"], nonResourceURLs: ["/metrics"] },
];

t.test("held permissions may be granted, separately or together", async (t) => {
  t.same(missingRights(held, held), []);
  t.same(missingRights(held, [{ verbs: ["list"], apiGroups: [""], resources: ["pods"], resourceNames: ["a"] }]), []);
  t.same(missingRights(held, [{ verbs: ["get", "list", "watch"], apiGroups: [""], resources: ["pods", "nodes"] }]), [
    '{APIGroups:[""], Resources:["nodes"], Verbs:["get" "list" "watch"]}',
    '{APIGroups:[""], Resources:["pods"], Verbs:["watch"]}',
  ]);
});

t.test("a rule with too many permissions to check is rejected without being expanded", async (t) => {
  const many = Array.from({ length: 50_000 }, (_, i) => `n${i}`);
  t.match(missingRights(held, [{ verbs: many, apiGroups: many, resources: many }]), [/^more than 20000 rights/]);
  t.match(missingRights(held, [{ verbs: many, nonResourceURLs: many }]), [/^more than 20000 rights/]);
});

t.test("a rule that is both built in and stored is reported once", async (t) => {
  const stored = [{ verbs: ["*"], nonResourceURLs: ["*"] }, ...held];
  const admin = { name: "admin", uid: "", groups: ["system:masters"] };
  const rules = createAuthorizer({ rulesFor: () => stored }).rulesFor(admin, "default");
  t.equal(rules.filter(({ nonResourceURLs }) => nonResourceURLs?.includes("*")).length, 1);
  t.equal(rules.length, 4);
});

t.test("the check agrees with the authorizer on every single permission", async (t) => {
  const rng = seededRng(1);
  const some = (values: readonly string[]): string[] => values.filter(() => rng.int(2) === 0);
  const padding = Array.from({ length: 9 }, (_, i) => `other${i}`);
  const [verbs, apiGroups, names] = [
    ["get", "list", "*"],
    ["", "apps", "*"],
    ["a", "b"],
  ] as const;
  const resources = ["pods", "pods/log", "*/log", "*"];
  const disagreements: unknown[] = [];
  for (let round = 0; round < 300; round++) {
    const rules = [0, 1].map(() => ({
      verbs: some(verbs),
      apiGroups: some(apiGroups),
      resources: [...some(resources), ...(round % 2 === 0 ? padding : [])],
      resourceNames: some(names),
    }));
    const pick = (values: readonly string[]): string => values[rng.int(values.length)] ?? "";
    const [verb, apiGroup, whole, name] = [pick(verbs), pick(apiGroups), pick(resources), pick([...names, ""])];
    const [resource = "", subresource = ""] = whole.split("/");
    const isHeld = rules.some((rule) =>
      ruleAllows(rule, { kind: "resource", verb, apiGroup, resource, subresource, namespace: "", name }),
    );
    const wanted = {
      verbs: [verb],
      apiGroups: [apiGroup],
      resources: [whole],
      resourceNames: name === "" ? [] : [name],
    };
    if (isHeld !== (missingRights(rules, [wanted]).length === 0)) disagreements.push([rules, wanted]);
  }
  t.same(disagreements, []);
});

t.test("the comparisons with held rules, and the text of what is missing, are bounded", async (t) => {
  const names = Array.from({ length: 5_000 }, (_, i) => `n${i}`);
  const onPods = { verbs: ["get"], apiGroups: [""], resources: ["pods"] };
  const oneEach = names.map((name) => ({ ...onPods, resourceNames: [name] }));
  const all = [{ ...onPods, resourceNames: names }];
  t.same(missingRights(all, all), []);
  t.same(missingRights([...oneEach, onPods], all), []);
  t.match(missingRights(oneEach, all), [/split the role/]);
  const missing = missingRights([], [{ verbs: ["get"], apiGroups: ["g".repeat(50_000)], resources: names }]);
  t.equal(missing.length, 3);
});
