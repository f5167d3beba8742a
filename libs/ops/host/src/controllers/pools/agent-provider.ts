// Creates and deletes the machines of a NodePool.
import type { Taint } from "@triarch/apimachinery";

export interface MachineRequest {
  readonly name: string;
  readonly zone: string | undefined;
  readonly taints: readonly Taint[];
  /** Issues the machine's one-time token. @returns the content of `triarch agent --config` */
  agentConfig(): Promise<string>;
}

/** Each call ends when its signal aborts. */
export interface AgentProvider {
  /** It may return before the machine has joined. It is called at most once for a name. */
  create(request: MachineRequest, signal: AbortSignal): Promise<void>;
  /** It is repeated until `list` omits the machine, and must accept one that does not exist. */
  delete(machine: Pick<MachineRequest, "name" | "zone">, signal: AbortSignal): Promise<void>;
  /** The names of the machines that exist in any state. Those of other pools are ignored. */
  list(signal: AbortSignal): Promise<readonly string[]>;
}

/** The programs `create`, `delete` and `list` in the folder `name` of `providersDir`. */
export interface ExecProviderOptions {
  readonly providersDir: string;
  readonly name: string;
  readonly pool: string;
  readonly clusterId: string;
  /** Every machine of the pool has a name that starts with it. */
  readonly prefix: string;
  readonly parameters: Readonly<Record<string, string>>;
}
