export { ConnectionBudget, limitConnections } from "./listener/connection-budget.ts";
export { StalledReaders } from "./listener/stalled-readers.ts";
export { joinStreams, resetStream } from "./listener/join-streams.ts";
export {
  closeWhenSilent,
  endedSilenceMs,
  passUnread,
  readPastFailedWrites,
  withoutCloseTimeout,
} from "./listener/stream-ends.ts";
export { outboundAgent, trustedCertificates } from "./outbound/agent.ts";
export type { OutboundOptions } from "./outbound/agent.ts";
export { outboundRequest } from "./outbound/request.ts";
export type { OutboundRequest } from "./outbound/request.ts";
export { knock } from "./outbound/knock.ts";
export { streamResetLimits } from "./listener/stream-resets.ts";
