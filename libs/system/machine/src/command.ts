import type { WithPlatform } from "@triarch/platform";

export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A command could not be started or exited with a non-zero code. The message contains the end of its output. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly result: CommandResult;

  constructor(command: string, result: CommandResult) {
    const output = (result.stderr.trim() || result.stdout.trim()).slice(-2000);
    super(`\`${command}\` ended with code ${result.exitCode}${output === "" ? "" : `: ${output}`}`);
    this.result = result;
  }
}

export interface CommandOptions {
  readonly input?: string | Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** The command is killed after this long; default 60 s. */
  readonly timeoutMs?: number;
}

/** The most bytes kept of each output stream. The rest is dropped. */
const outputBytesMax = 16 * 1024 * 1024;

/** Runs a command and returns its output, whatever its exit code. Code 127 means that it could not be started. */
export async function tryCommand(
  file: string,
  args: readonly string[],
  { platform, ...options }: WithPlatform & CommandOptions,
): Promise<CommandResult> {
  const child = platform.programs.spawn(file, args, {
    stdio: ["pipe", "pipe", "pipe"],
    // Callers read the output. LANGUAGE overrides every other choice of a translation, in Python even LC_ALL=C.
    env: { ...platform.process.env, PATH: commandPath({ platform }), LANGUAGE: "C", ...options.env },
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    timeout: options.timeoutMs ?? 60_000,
    killSignal: "SIGKILL",
  });
  const collect = (stream: NodeJS.ReadableStream): (() => string) => {
    const chunks: Buffer[] = [];
    let size = 0;
    stream.on("data", (chunk: Buffer) => {
      if (size < outputBytesMax) chunks.push(chunk);
      size += chunk.length;
    });
    return () => Buffer.concat(chunks).toString("utf8");
  };
  const stdout = collect(child.stdout);
  const stderr = collect(child.stderr);
  child.stdin.on("error", () => undefined); // The command may exit without reading its input.
  child.stdin.end(options.input ?? "");
  const failure = await new Promise<{ exitCode: number; note: string }>((resolve) => {
    child.once("error", (error) => resolve({ exitCode: 127, note: error.message }));
    child.once("close", (code, signal) => {
      resolve({ exitCode: code ?? 1, note: signal === null ? "" : `killed by ${signal}` });
    });
  });
  return { exitCode: failure.exitCode, stdout: stdout(), stderr: `${stderr()}${failure.note}` };
}

/**
 * @returns standard output
 * @throws CommandError unless the command exited with code 0
 */
export async function runCommand(
  file: string,
  args: readonly string[],
  { platform, ...options }: WithPlatform & CommandOptions,
): Promise<string> {
  const result = await tryCommand(file, args, { ...options, platform });
  if (result.exitCode !== 0) throw new CommandError([file, ...args].join(" "), result);
  return result.stdout;
}

/**
 * For a program that prints something whatever the state is. A security module can discard a program's output while it
 * exits with 0, and that must not pass for an empty list.
 * @throws CommandError as `runCommand`, and if there is no output
 */
export async function readCommand(
  file: string,
  args: readonly string[],
  options: WithPlatform & CommandOptions,
): Promise<string> {
  return outputOf([file, ...args].join(" "), await tryCommand(file, args, options));
}

/** @throws as `readCommand` */
export function outputOf(command: string, result: CommandResult): string {
  if (result.exitCode !== 0) throw new CommandError(command, result);
  if (result.stdout.trim() !== "") return result.stdout;
  const cause = "it printed nothing; look for a denial by AppArmor or SELinux in `journalctl -k`";
  throw new CommandError(command, { ...result, stderr: `${result.stderr}${cause}` });
}

/** PATH with the sbin folders, which some shells leave out. */
export function commandPath({ platform }: WithPlatform): string {
  return `${platform.process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;
}

export async function hasCommand(name: string, { platform }: WithPlatform): Promise<boolean> {
  const { exitCode } = await tryCommand("sh", ["-c", 'command -v "$1"', "sh", name], { platform });
  return exitCode === 0;
}
