// Kubernetes' descriptions are its authors' text. They are removed as a document is parsed.

/** A field that is named `description` has a schema as its value, and so it stays. */
export function parseWithoutProse(json: string): unknown {
  return JSON.parse(json, (key, value: unknown) =>
    key === "description" && typeof value === "string" ? undefined : value,
  );
}
