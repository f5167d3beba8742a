import t from "tap";
import { type JsonObject, semanticEqual } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { covers, mergeTolerations } from "../src/admission/tolerations.ts";

function mergedPairwise(tolerations: readonly JsonObject[]): readonly JsonObject[] {
  const kept: JsonObject[] = [];
  for (const [at, toleration] of tolerations.entries()) {
    const isWider = (other: JsonObject): boolean => covers(other, toleration) && !semanticEqual(other, toleration);
    if (!kept.some((other) => covers(other, toleration)) && !tolerations.slice(at + 1).some(isWider))
      kept.push(toleration);
  }
  return kept;
}

t.test("the index gives what comparing all pairs gives", async (t) => {
  const rng = seededRng(1);
  const field = (name: string, values: readonly (string | number)[]): JsonObject => {
    const value = values[rng.int(values.length + 1)];
    return value === undefined ? {} : { [name]: value };
  };
  const lists = Array.from({ length: 500 }, () =>
    Array.from({ length: 1 + rng.int(10) }, () => ({
      ...field("key", ["a", "a", "b"]),
      ...field("operator", ["Exists", "Equal", "Equal"]),
      ...field("value", ["x"]),
      ...field("effect", ["NoExecute", "NoExecute", "NoSchedule"]),
      ...field("tolerationSeconds", [1, 2, 3]),
    })),
  );
  t.strictSame(lists.map(mergeTolerations), lists.map(mergedPairwise));
});

t.test("a toleration is read a fixed number of times, however many there are", async (t) => {
  let reads = 0;
  const tolerations = Array.from({ length: 500 }, (_, i) => ({
    get key(): string {
      reads += 1;
      return `k${i}`;
    },
    operator: "Exists",
  }));
  t.equal(mergeTolerations(tolerations).length, 500);
  t.ok(reads < 20 * 500, `${reads} reads`);
});
