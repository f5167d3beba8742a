// What a namespace restore reports about an object, and the line that the command prints for it. Pure.

export interface OutcomeNote {
  /** `warning`: the object or its files may not be as in the backup. `failure`: they are not. */
  readonly severity: "info" | "warning" | "failure";
  readonly text: string;
}

export interface ObjectOutcome {
  /** The object, or the key of a row that cannot be read. Not escaped for a terminal. */
  readonly label: string;
  /**
   * `missing`: a dry run would create it. `generated`: it was missing, and a controller created it first. `updated`: the
   * same, and it got the saved content. `remark`: only the notes are new, and the object has another outcome too.
   */
  readonly action: "missing" | "created" | "generated" | "updated" | "exists" | "skipped" | "failed" | "remark";
  readonly notes: readonly OutcomeNote[];
}

const verbs = {
  missing: "created (dry run)",
  created: "created",
  generated: "exists",
  updated: "updated; a controller had created it in the new namespace",
  exists: "exists",
} as const;

export function outcomeLine({ label, action, notes }: ObjectOutcome): string {
  const texts = notes.map(({ text }) => text);
  if (action === "remark") return `${label} ${texts.join("; ")}`;
  if (action === "skipped") return `${label} skipped: ${texts.join("; ")}`;
  if (action === "failed") return `${label} FAILED: ${texts.join("; ")}`;
  return `${label} ${[verbs[action], ...texts].join("; ")}`;
}
