// Prometheus' text format, for series that are too many or too hot for prom-client, which hashes the labels of every
// observation and allocates an object for every line. Here labels are formatted once, and an observation is a few additions.

/** Label names and values. */
export type Labels = Readonly<Record<string, string | number>>;

/** `name="value",...` without braces. */
export function labelText(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${escapeLabel(String(value))}"`)
    .join(",");
}

function escapeLabel(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}

/** One line. @param labels from `labelText` */
export function sampleText(name: string, labels: string, value: number): string {
  return labels === "" ? `${name} ${value}\n` : `${name}{${labels}} ${value}\n`;
}

export interface Family {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
}

/** The HELP and TYPE lines of a metric. */
export function familyHead({ name, type, help }: Family): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
}

/** A metric with its lines. A metric without any is left out. */
export function familyText(family: Family, samples: readonly string[]): string {
  const body = samples.join("");
  return body === "" ? "" : familyHead(family) + body;
}

/** One series of a histogram. */
export class Buckets {
  readonly #bounds: readonly number[];
  /** Not cumulative. The last one counts values above every bound. */
  readonly #counts: Float64Array;
  #sum = 0;

  /** @param bounds in ascending order */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    let index = 0;
    while (value > (this.#bounds[index] ?? Infinity)) index += 1;
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#sum += value;
  }

  /** Empty before the first observation. @param labels from `labelText` */
  text(name: string, labels: string): string {
    const prefix = `${name}_bucket{${labels}${labels === "" ? "" : ","}le="`;
    let lines = "";
    let total = 0;
    for (const [index, count] of this.#counts.entries()) {
      total += count;
      lines += `${prefix}${this.#bounds[index] ?? "+Inf"}"} ${total}\n`;
    }
    if (total === 0) return "";
    return lines + sampleText(`${name}_sum`, labels, this.#sum) + sampleText(`${name}_count`, labels, total);
  }
}

/** `count` bounds, each `factor` times the one before. */
export function exponentialBuckets(first: number, factor: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => Number((first * factor ** index).toPrecision(12)));
}
