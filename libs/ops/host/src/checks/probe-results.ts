// What real connections have shown. Where one succeeded, no reading of a firewall's rules may warn. An absent result
// means that no probe was possible, and only then do the rules decide.

export interface PodPaths {
  /** From a pod to DNS and the API. */
  readonly toServices?: boolean | undefined;
  readonly betweenPods?: boolean | undefined;
  readonly fromHost?: boolean | undefined;
}

export interface ProbeResults extends PodPaths {
  /** By `PORT/tcp`: whether every other server that tried has connected to it. */
  readonly inbound?: ReadonlyMap<string, boolean> | undefined;
}
