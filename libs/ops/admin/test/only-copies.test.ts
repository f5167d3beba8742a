import t from "tap";
import { localPath } from "@triarch/apimachinery";
import type { KubeClient, ResourceRef } from "@triarch/client";
import { leftClaimsNote } from "../src/members/left-claims.ts";
import { fillingClaimsOf, fillingProblems } from "../src/status/filling-claims.ts";

t.test("status names the claims that fill a disk, and a node cannot put a command into the remedy", async (t) => {
  const report = ["shop/db has 1.2Gi and requested 100Mi", "shop/db;reboot has 1Gi", "shop/--all has 1Gi"].join("\n");
  const fillingClaims = fillingClaimsOf({ metadata: { annotations: { [localPath.fillingAnnotation]: report } } });
  const [problem, ...others] = fillingProblems([{ name: "s1", fillingClaims }, { name: "s2" }]);
  t.match(problem, {
    code: "volumeFillsDisk",
    message: "the disk of s1 is full, and claim shop/db has 1.2Gi and requested 100Mi",
    remedy: /`kubectl delete pvc -n shop db`$/,
  });
  t.strictSame(others, []);
});

t.test("the removal of a server names the claims that stay on it", async (t) => {
  const nodeSelectorTerms = [{ matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["s1"] }] }];
  const claimRef = { namespace: "shop", name: "db", uid: "1" };
  const volume = { metadata: { name: "pvc-1" }, spec: { claimRef, nodeAffinity: { required: { nodeSelectorTerms } } } };
  const list = async ({ resource }: ResourceRef) => ({
    items: [resource === "persistentvolumes" ? volume : { metadata: claimRef }],
  });
  const client = { list } as unknown as KubeClient;
  t.match(await leftClaimsNote(client, "s1"), /^s1 keeps the only copy of shop\/db; /);
  t.equal(await leftClaimsNote(client, "s2"), undefined);
});
