// The claims that a node reports as filling its disk. Pure.
import { localPath, type Node } from "@triarch/apimachinery";
import type { StatusProblem } from "../cluster/problem.ts";

/** A node is not trusted to bound its report, or to keep other commands out of the remedy. */
const linesMax = 5;
const linePattern = /^[a-z0-9][-a-z0-9]{0,62}\/[a-z0-9][-a-z0-9.]{0,252} [\w .]{1,80}$/;

export function fillingClaimsOf({ metadata }: Node): readonly string[] {
  const lines = metadata?.annotations?.[localPath.fillingAnnotation]?.split("\n", linesMax) ?? [];
  return lines.filter((line) => linePattern.test(line));
}

export function fillingProblems(
  nodes: readonly { readonly name: string; readonly fillingClaims?: readonly string[] }[],
): readonly StatusProblem[] {
  return nodes.flatMap(({ name, fillingClaims = [] }) =>
    fillingClaims.map((line): StatusProblem => {
      const [namespace, claim] = line.split(/[/ ]/, 2);
      return {
        code: "volumeFillsDisk",
        subject: `machine/${name}`,
        message: `the disk of ${name} is full, and claim ${line}`,
        remedy: `delete files in it or enlarge the disk, or give up its data with \`kubectl delete pvc -n ${namespace} ${claim}\``,
      };
    }),
  );
}
