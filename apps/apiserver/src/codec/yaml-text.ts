import { stringify } from "yaml";

/**
 * As Kubernetes writes it: fields by name, lists not indented, and in quotes whatever a reader of YAML 1.1 or 1.2 would
 * take for something else than text (`no`, `012`, `2026-01-02`).
 */
export function yamlText(value: unknown): string {
  return stringify(value, yamlForm);
}

const yamlForm = {
  version: "1.1",
  compat: "core",
  aliasDuplicateObjects: false,
  lineWidth: 0,
  sortMapEntries: true,
  indentSeq: false,
} as const;
