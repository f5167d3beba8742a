// The `exec` provider: three programs of the operator's, in a folder on each server. A NodePool only names the folder
// and passes values in the environment, so a user who can write the object cannot choose what runs on a server.
import { join } from "node:path";
import { decodeText, isFileName } from "@triarch/base";
import { commandPath, signalGroup } from "@triarch/machine";
import { isCode, messageOf, OperationError, printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { ExecProviderOptions, AgentProvider } from "../pools/agent-provider.ts";

/** A longer list is an error, because a machine that is cut off would count as deleted. */
const stdoutBytesMax = 4 * 1024 * 1024;
const messageLengthMax = 300;
/** Between SIGTERM and SIGKILL, so that a tool such as Terraform can release its lock. */
const stopGraceMs = 10_000;
/** A program's background processes may keep its output open after it has exited. */
const outputGraceMs = 1_000;

export function execProvider(platform: Platform, options: ExecProviderOptions): AgentProvider {
  const { providersDir, name, pool, clusterId, prefix, parameters } = options;
  if (providersDir === "")
    throw new OperationError("usage", "this server has no providers-dir", { remedy: "set it on every server" });
  if (!isFileName(name)) throw new OperationError("usage", `${JSON.stringify(name)} is not the name of a provider`);
  const folder = join(providersDir, name);
  const common = {
    ...platform.process.env,
    ...Object.fromEntries(Object.entries(parameters).map(([key, value]) => [`PARAMETER_${key.toUpperCase()}`, value])),
    PATH: commandPath({ platform }),
    TRIARCH_TOKEN: undefined,
    NOTIFY_SOCKET: undefined,
    CLUSTER_ID: clusterId,
    POOL_NAME: pool,
    MACHINE_PREFIX: prefix,
  };
  const about = (machine: { name: string; zone: string | undefined }) => ({
    ...common,
    MACHINE_NAME: machine.name,
    MACHINE_ZONE: machine.zone ?? "",
  });
  return {
    create: async (request, signal) => {
      await run(platform, { folder, verb: "create", env: about(request), input: await request.agentConfig(), signal });
    },
    delete: async (machine, signal) => {
      await run(platform, { folder, verb: "delete", env: about(machine), input: "", signal });
    },
    list: async (signal) => {
      const output = await run(platform, { folder, verb: "list", env: common, input: "", signal });
      return output.split(/\s+/).filter((word) => word !== "");
    },
  };
}

interface Call {
  readonly folder: string;
  readonly verb: "create" | "delete" | "list";
  readonly env: NodeJS.ProcessEnv;
  readonly input: string;
  readonly signal: AbortSignal;
}

/** The program gets a process group of its own, so that a timeout also ends the tools that it started. */
async function run(platform: Platform, { folder, verb, env, input, signal }: Call): Promise<string> {
  signal.throwIfAborted();
  const program = join(folder, verb);
  const child = platform.programs.spawn(program, [], { cwd: folder, env, detached: true });
  const stdout: Buffer[] = [];
  let stdoutBytes = 0;
  let stderr = "";
  child.stdout.on("data", (chunk: Buffer) => {
    stdoutBytes += chunk.length;
    if (stdoutBytes <= stdoutBytesMax) stdout.push(chunk);
  });
  child.stderr.on("data", (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-stdoutBytesMax / 64)));
  child.stdin.on("error", () => undefined).end(input);

  using timers = new DisposableStack();
  const stop = (): void => {
    signalGroup(platform, child.pid, "SIGTERM");
    timers.use(platform.timers.after(stopGraceMs, () => signalGroup(platform, child.pid, "SIGKILL")));
  };
  signal.addEventListener("abort", stop, { once: true });
  timers.defer(() => signal.removeEventListener("abort", stop));
  const failure = await new Promise<string | undefined>((resolve) => {
    const finish = (code: number | null): void => resolve(code === 0 ? undefined : `exited with ${code ?? "a signal"}`);
    child.once("error", (error) => resolve(startFailure(error)));
    child.once("exit", (code) => timers.use(platform.timers.after(outputGraceMs, () => finish(code))));
    child.once("close", finish);
  });
  child.stdout.destroy();
  child.stderr.destroy();
  if (signal.aborted) {
    signalGroup(platform, child.pid, "SIGKILL");
    throw new OperationError("timeout", `${program} was stopped: ${messageOf(signal.reason)}`);
  }
  if (failure !== undefined) throw new OperationError("rejected", `${program} ${failure}${lastWords(stderr)}`);
  if (verb === "list" && stdoutBytes > stdoutBytesMax)
    throw new OperationError("rejected", `${program} printed more than ${stdoutBytesMax} bytes`);
  return verb === "list" ? decodeText(Buffer.concat(stdout)) : "";
}

function startFailure(error: Error): string {
  if (isCode(error, "ENOENT"))
    return "does not exist, or its first line names no interpreter (are its line ends CRLF?)";
  return isCode(error, "EACCES") ? "is not executable; run chmod +x" : `did not start: ${error.message}`;
}

/** The message goes into the pool's status, so a token that the program echoes is removed. */
function lastWords(stderr: string): string {
  const redacted = stderr.replace(/triarch1:[\w:.]+/g, "[token]").trim();
  return redacted === "" ? "" : `: ${printable(redacted.slice(-messageLengthMax).replace(/\s+/g, " "))}`;
}
