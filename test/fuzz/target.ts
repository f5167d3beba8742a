/** A parser under test. Each file in `targets/` exports a list of these as `targets`. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs, which the fuzzer mutates. */
  readonly seeds: readonly (Uint8Array | string)[];
  /** Tokens of the format, which the fuzzer inserts. */
  readonly dictionary?: readonly (Uint8Array | string)[];
  /** The largest input that the product passes to this parser. */
  readonly inputBytesMax: number;
  /** Inputs of about `sizeBytes` that repeating a part of a seed does not reach, such as ones with length prefixes. */
  readonly growing?: Readonly<Record<string, (sizeBytes: number) => Uint8Array | string>>;
  /** Parses the input as the product does. It may assert properties of the result. */
  run(input: Uint8Array): unknown;
  /** Whether the product reports this error as bad input. Any other error is a finding. */
  isRejection(error: unknown): boolean;
}
