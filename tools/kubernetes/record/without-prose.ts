// Kubernetes' descriptions are its authors' text. They are removed before anything is written.
import type { Definition, Definitions } from "../../generate/facts.ts";

export function withoutProse(definitions: Definitions): Definitions {
  return Object.fromEntries(Object.entries(definitions).map(([name, definition]) => [name, bare(definition)]));
}

function bare({ description: _prose, ...definition }: Definition & { readonly description?: string }): Definition {
  const { properties, items, additionalProperties } = definition;
  return {
    ...definition,
    ...(properties === undefined ? {} : { properties: withoutProse(properties) }),
    ...(items === undefined ? {} : { items: bare(items) }),
    ...(additionalProperties === undefined ? {} : { additionalProperties: bare(additionalProperties) }),
  };
}
