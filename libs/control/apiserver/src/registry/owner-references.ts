// Removes duplicate owner references and warns the client.
import { valueText } from "@triarch/api";
import { isObject, listAt, type MutableObject, type MutableValue, textAt } from "@triarch/apimachinery";

const advice =
  "API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests";

/** @param when empty, or a suffix for the warning, such as ` after mutating admission happens` */
export function dropRepeatedOwners(meta: MutableObject, warnings: string[], when = ""): void {
  const owners = listAt(meta, "ownerReferences") as readonly MutableValue[];
  if (owners.length < 2) return;
  const kept: MutableValue[] = [];
  const repeated: string[] = [];
  const seen = new Set<string>();
  for (const owner of owners) {
    const text = valueText(owner);
    if (seen.has(text)) repeated.push(isObject(owner) ? textAt(owner, "uid") : "");
    else kept.push(owner);
    seen.add(text);
  }
  if (repeated.length === 0) return;
  meta["ownerReferences"] = kept;
  const what = `.metadata.ownerReferences contains duplicate entries${when}`;
  warnings.push(`${what}; ${advice}; duplicate UID(s) observed: ${repeated.join(", ")}`);
}
