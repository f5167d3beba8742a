// A validating policy's status reports the type errors in its expressions.
import t from "tap";
import type { ValidatingAdmissionPolicy } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { pollMs, withVirtualCluster } from "./support/virtual-cluster.ts";

t.setTimeout(60_000);

t.test("expressions are checked once for each generation", (t) =>
  withVirtualCluster({}, async ({ client, time }) => {
    const ref = resourceRefs.validatingAdmissionPolicies;
    const rule = { operations: ["CREATE"], apiGroups: ["apps"], apiVersions: ["v1"], resources: ["deployments"] };
    const spec = (expression: string): NonNullable<ValidatingAdmissionPolicy["spec"]> => ({
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression }],
    });
    const checked = async (name: string, generation: number): Promise<ValidatingAdmissionPolicy["status"]> => {
      for (;;) {
        const { status } = await client.get<ValidatingAdmissionPolicy>(ref, { name });
        if (status?.observedGeneration === generation) return status;
        await time.sleep(pollMs);
      }
    };
    const create = (name: string, expression: string): Promise<unknown> =>
      client.create<ValidatingAdmissionPolicy>(ref, { metadata: { name }, spec: spec(expression) });
    await create("right", "object.spec.replicas > 1");
    t.same(await checked("right", 1), { observedGeneration: 1, typeChecking: {} });
    await create("wrong", "object.spec.replicas > '1'");
    t.match(await checked("wrong", 1), {
      typeChecking: { expressionWarnings: [{ fieldRef: "spec.validations[0].expression", warning: /'_>_'/ }] },
    });
    await client.patch(ref, { name: "wrong" }, { spec: spec("object.spec.replicas > 1") }, { type: "merge" });
    t.notOk((await checked("wrong", 2))?.typeChecking?.expressionWarnings);
  }),
);
