// kubectl with custom resources: discovery, explain, and changes, which use other patch types than built-in kinds do.
import type { Test } from "tap";
import type { Kubectl } from "./kubectl-steps.ts";

const definition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: boats.harbour.example.com}
spec:
  group: harbour.example.com
  scope: Namespaced
  names: {plural: boats, singular: boat, kind: Boat, shortNames: [bt], categories: [all]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.crew, statusReplicasPath: .status.aboard}
    additionalPrinterColumns: [{name: Length, type: integer, jsonPath: .spec.length}]
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            x-kubernetes-validations: [{rule: "self.length >= self.crew", message: no room for the crew}]
            properties:
              length: {type: integer, minimum: 1, default: 9, description: "In metres, over all."}
              crew: {type: integer, default: 0}
              berths: {type: array, items: {type: string}}
          status: {type: object, properties: {aboard: {type: integer}}}
`;

const boat = (spec: string): string =>
  `apiVersion: harbour.example.com/v1\nkind: Boat\nmetadata: {name: ada}\nspec: ${spec}\n`;

export async function kubectlKnowsCustomResources(t: Test, { step, fails, field, must, file }: Kubectl): Promise<void> {
  const definitionFile = await file("definition.yaml", definition);
  await step(`apply -f ${definitionFile}`, { stdout: "boats.harbour.example.com created" });
  await must(["wait", "--for=condition=Established", "crd/boats.harbour.example.com", "--timeout=30s"]);
  await step("api-resources --api-group=harbour.example.com", {
    stdout: /boats +bt +harbour.example.com\/v1 +true +Boat/,
  });
  await step("explain boat.spec.length", { stdout: /In metres, over all\./ });

  const name = await file("boat.yaml", boat("{crew: 2, berths: [a, b]}"));
  await step(`apply -f ${name}`, { stdout: "boat.harbour.example.com/ada created" });
  await step(`apply -f ${name}`, { stdout: "boat.harbour.example.com/ada unchanged" });
  await step("get bt", { stdout: /NAME +LENGTH\nada +9\n/ });
  await file("boat.yaml", boat("{crew: 3}"));
  await step(`diff -f ${name}`, { exitCode: 1, stdout: /-  crew: 2\n\+  crew: 3\n/ });
  await step(`apply -f ${name}`, { stdout: "boat.harbour.example.com/ada configured" });
  t.equal(await field("boat ada", "{.spec}"), '{"crew":3,"length":9}');
  await step("scale boat ada --replicas=5", { stdout: "boat.harbour.example.com/ada scaled" });
  await fails("scale boat ada --replicas=50", "no room for the crew");
  await fails('patch boat ada --type=merge -p {"spec":{"length":0}}', /greater than or equal to 1/);
  await step("apply -f -", { input: boat("{sails: 3}"), exitCode: 1, stderr: 'unknown field "spec.sails"' });

  await step(`delete -f ${definitionFile}`, { stdout: '"boats.harbour.example.com" deleted' });
  await fails("get boats", /doesn't have a resource type|could not find/);
}
