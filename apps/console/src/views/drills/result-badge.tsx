import type { ReactNode } from "react";
import type { DrillResult } from "@triarch/console-model";
import { Badge } from "../../components/text.tsx";

const tones = { passed: "good", failed: "bad", skipped: "neutral" } as const;

export function ResultBadge({ result }: { readonly result: DrillResult }): ReactNode {
  return <Badge tone={tones[result]}>{result}</Badge>;
}
