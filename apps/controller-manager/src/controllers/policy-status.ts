// Type-checks the expressions of ValidatingAdmissionPolicies against the resources that they match, and reports
// problems in each policy's status.
import {
  customResources,
  findResource,
  policyWarnings,
  type ResourceInfo,
  resourcesOfPolicy,
  type VersionedResource,
} from "@triarch/api";
import type { CustomResourceDefinition, JsonObject, ValidatingAdmissionPolicy } from "@triarch/apimachinery";
import { ApiError, apiVersionOf, resourceRefs } from "@triarch/client";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";

const fieldManager = "validatingadmissionpolicy-status-controller";

export function policyStatusController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const ref = resourceRefs.validatingAdmissionPolicies;
  const policies = informers.get<ValidatingAdmissionPolicy>(ref);

  /** Definitions are read on demand instead of watched: they are large, and few policies match custom resources. */
  async function infoOf({ group, version, resource }: VersionedResource): Promise<ResourceInfo | undefined> {
    const known = findResource(group, version, resource);
    if (known !== undefined) return known;
    try {
      const name = `${resource}.${group}`;
      const definition = await context.reader.get<CustomResourceDefinition>(resourceRefs.customResourceDefinitions, {
        name,
      });
      return customResources(definition as unknown as JsonObject).find((info) => info.version === version);
    } catch (error) {
      if (error instanceof ApiError && error.code === 404) return undefined;
      throw error;
    }
  }

  const controller = queueController(context, "validatingadmissionpolicy-status", {
    concurrency: 1,
    async reconcile(name) {
      const policy = policies.lister.get(name);
      const generation = policy?.metadata?.generation ?? 0;
      if (policy === undefined || generation <= (policy.status?.observedGeneration ?? 0)) return;
      const found = await Promise.all(resourcesOfPolicy(policy).map(infoOf));
      const expressionWarnings = policyWarnings(
        policy,
        found.filter((info) => info !== undefined),
      );
      const typeChecking = expressionWarnings.length === 0 ? {} : { expressionWarnings };
      const status = { observedGeneration: generation, typeChecking };
      const change = { apiVersion: apiVersionOf(ref), kind: ref.kind, metadata: { name }, status };
      await client.patch(ref, { name }, change, { type: "apply", subresource: "status", fieldManager, force: true });
    },
  });
  policies.onChange(({ object }) => controller.queue.add(object.metadata?.name ?? ""));
  return controller;
}
