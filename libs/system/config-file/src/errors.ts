export interface ConfigFileFailure {
  readonly code: "unreadable" | "syntax" | "invalid";
  /** Each names a line or a field, and what to do. None quotes a value, which may be a secret. */
  readonly problems: readonly string[];
}

/** The message has one line for each problem, which begins with the file's name. */
export class ConfigFileError extends Error {
  override readonly name = "ConfigFileError";
  readonly failure: ConfigFileFailure;

  constructor(file: string, failure: ConfigFileFailure) {
    super(failure.problems.map((problem) => `${file}: ${problem}`).join("\n"));
    this.failure = failure;
  }
}
