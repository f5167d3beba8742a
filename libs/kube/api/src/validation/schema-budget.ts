// Limits the work of schema validation. A schema and a value are each bounded, but their product is not, because every
// item may be checked against every branch, property and pattern. Validation therefore counts its steps, in the unit of
// pattern matching (about 60 ns).
import { requestEntityTooLarge, StatusError, workLimit } from "@triarch/apimachinery";
import { countSteps, StepsError } from "@triarch/cel";

/** For one custom resource, and for all defaults of one schema. */
const schemaStepsMax = 3_000_000;
const sharedSchemaStepsMax = 600_000;

/** @throws StatusError 413 past `schemaStepsMax` */
export function withSchemaBudget<T>(validate: () => T): T {
  try {
    return countSteps(workLimit(schemaStepsMax, sharedSchemaStepsMax), validate).value;
  } catch (error) {
    if (!(error instanceof StepsError)) throw error;
    const remedy = "shorten its strings and lists, or simplify the patterns, enums and combinations of the schema";
    const why = `the patterns of its schema take too long, or its other checks do; ${remedy}`;
    throw new StatusError(requestEntityTooLarge(why), { cause: error });
  }
}
