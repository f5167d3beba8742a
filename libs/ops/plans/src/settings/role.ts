export type HostRole = "server" | "agent";
