// The built-in flow schemas and priority levels. They apply until the stored ones are loaded, and the mandatory ones
// still apply if they have been deleted.
import { apiVersionOf, applyDefaults, type ResourceInfo } from "@triarch/api";
import type { FlowSchema, JsonObject, PriorityLevelConfiguration } from "@triarch/apimachinery";
import {
  catchAllName,
  exemptName,
  type FlowSchemaConfig,
  type PriorityLevelConfig,
  readFlowSchema,
  readPriorityLevel,
} from "@triarch/flow-control";
import { resourceOf } from "../bootstrap/bootstrap.ts";
import { flowSchemas, priorityLevels } from "../bootstrap/flow-control.ts";

export interface FlowControlConfiguration {
  readonly schemas: readonly FlowSchemaConfig[];
  readonly levels: readonly PriorityLevelConfig[];
}

export interface BuiltInObjects {
  readonly resource: ResourceInfo;
  /** The objects as stored, with defaults applied. */
  readonly objects: readonly JsonObject[];
}

export function builtInObjects(plural: "flowschemas" | "prioritylevelconfigurations"): BuiltInObjects {
  const resource = resourceOf("flowcontrol.apiserver.k8s.io", "v1", plural);
  const objects = plural === "flowschemas" ? flowSchemas() : priorityLevels();
  for (const object of objects) applyDefaults(apiVersionOf(resource), resource.kind, object);
  return { resource, objects };
}

export const mandatoryNames: ReadonlySet<string> = new Set([exemptName, catchAllName]);

export function builtInConfiguration(): FlowControlConfiguration {
  return readConfiguration(flowSchemas(), priorityLevels());
}

/** Reads the stored objects. Inconsistent objects are skipped, and missing mandatory ones are added. */
export function configurationOf(
  schemas: readonly JsonObject[],
  levels: readonly JsonObject[],
): FlowControlConfiguration {
  const stored = readConfiguration(schemas, levels);
  const own = builtInConfiguration();
  return { schemas: withMandatory(stored.schemas, own.schemas), levels: withMandatory(stored.levels, own.levels) };
}

function withMandatory<T extends { readonly name: string }>(stored: readonly T[], own: readonly T[]): readonly T[] {
  const missing = own.filter(
    ({ name }) => mandatoryNames.has(name) && !stored.some((candidate) => candidate.name === name),
  );
  return [...stored, ...missing];
}

function readConfiguration(schemas: readonly JsonObject[], levels: readonly JsonObject[]): FlowControlConfiguration {
  return {
    schemas: schemas.flatMap((object) => readFlowSchema(object as unknown as FlowSchema) ?? []),
    levels: levels.flatMap((object) => readPriorityLevel(object as unknown as PriorityLevelConfiguration) ?? []),
  };
}
