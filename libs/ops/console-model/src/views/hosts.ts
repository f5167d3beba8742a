import type { Page, Tone } from "./page.ts";

export interface Hosts {
  readonly hosts: Page<HostRow>;
  /** Both are absent if the Cluster object cannot be read. */
  readonly operations?: readonly OperationRow[] | undefined;
  readonly settings?: readonly { readonly name: string; readonly value: string }[] | undefined;
}

export interface HostRow {
  readonly name: string;
  readonly role: string;
  readonly address: string;
  readonly zone: string;
  readonly state: string;
  readonly tone: Tone;
  readonly message: string;
  readonly version: string;
  /** If it differs from the one that runs. */
  readonly installedVersion?: string | undefined;
  readonly certificatesExpireAtMs?: number | undefined;
  readonly maintenance?: string | undefined;
}

/** An upgrade, a rotation or a change of settings. */
export interface OperationRow {
  readonly title: string;
  readonly phase: string;
  readonly tone: Tone;
  readonly message: string;
  readonly progress?: { readonly done: number; readonly total: number } | undefined;
}
