// Amounts of resources are kept in thousandths at the finest.
import { type MutableObject, parseQuantity, quantityMilliValue, quantityText } from "@triarch/apimachinery";
import { objectIn } from "./set.ts";

const nanosOfMilli = 1_000_000n;
/** What is finer than a thousandth has one of these. */
const fineNotation = /[nu.]|[eE]-/;

/** Rounds up, away from zero, in the lists of amounts at `fields` of `holder`. */
export function roundAmounts(holder: MutableObject | undefined, ...fields: readonly string[]): void {
  if (holder === undefined) return;
  for (const field of fields) {
    const amounts = objectIn(holder, field);
    for (const name in amounts) {
      const amount = amounts[name];
      if (typeof amount === "string" && fineNotation.test(amount)) amounts[name] = rounded(amount);
    }
  }
}

function rounded(amount: string): string {
  const { nanos, format } = parseQuantity(amount);
  if (nanos % nanosOfMilli === 0n) return amount;
  const milli = quantityMilliValue({ nanos: nanos < 0n ? -nanos : nanos, format });
  return quantityText({ nanos: (nanos < 0n ? -milli : milli) * nanosOfMilli, format });
}
