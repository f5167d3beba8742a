// What `status` says about a rotation of keys that does not continue by itself. Pure.
import { authorityNames, type RotationProgress } from "@triarch/plans";
import type { StatusProblem } from "../cluster/problem.ts";
import type { StatusFacts } from "./facts.ts";

export function rotationProblems({ api }: StatusFacts): readonly StatusProblem[] {
  const rotation = api?.droppedRotation;
  if (rotation === undefined) return [];
  const { keys, phase } = rotation;
  const message = `the rotation of ${keys.join(", ")} has lost its request and is held in phase ${phase}, so the old keys are still valid`;
  return [{ code: "rotationHeld", subject: "keys", message, remedy: remedyFor(rotation) }];
}

function remedyFor({ id, keys }: RotationProgress): string {
  const names = keys.join(" ");
  if (names === "secrets") return "finish it with `triarch secrets-encryption rotate`";
  if (names === "service-account") return "finish it with `triarch certs rotate-service-account-key`";
  if (keys.every((key) => authorityNames.some((name) => name === key)))
    return `finish it with \`triarch certs rotate-ca ${names}\``;
  return `set spec.operations.rotation of the Cluster object to ${JSON.stringify({ id, keys })} again`;
}
