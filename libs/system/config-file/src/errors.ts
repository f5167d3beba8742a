export interface ConfigFileFailure {
  readonly code: "unreadable" | "tooLarge" | "syntax" | "invalid";
  /** Each problem names a line or a field, and a remedy. None quotes a value, which may be a secret. */
  readonly problems: readonly string[];
}

/** The message has one line for each problem, which begins with the file's name. */
export class ConfigFileError extends Error {
  override readonly name = "ConfigFileError";
  readonly failure: ConfigFileFailure;

  constructor(file: string, failure: ConfigFileFailure, options?: ErrorOptions) {
    super(failure.problems.map((problem) => `${file}: ${problem}`).join("\n"), options);
    this.failure = failure;
  }
}

/** An unknown field's name for a message. Without the space after its colon, a secret becomes part of the name. */
export function fieldName(key: string): string {
  return /^[\w.-]{1,31}$/.test(key) ? key : `${/^[a-z][\w-]{0,15}:/i.exec(key)?.[0] ?? ""}...`;
}
