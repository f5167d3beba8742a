export { healthReport, startHealthServer } from "./health-server.ts";
export type { HealthCheck } from "./health-server.ts";
export { createLogger, logFd, logLevels, parseLogLevels, silentLogger } from "./logger.ts";
export type { Logger, LogLevel } from "./logger.ts";
export {
  Counter,
  createRegistry,
  Gauge,
  Histogram,
  protobufContentType,
  registerBuildInfo,
  Registry,
} from "./metrics.ts";
export { Buckets, exponentialBuckets, familyHead, familyText, labelText, sampleText } from "./exposition.ts";
export type { Family } from "./exposition.ts";
export { NativeBuckets, type NativeSeries } from "./native-buckets.ts";
export { HealthSlis } from "./health-slis.ts";
export { workQueueMetrics } from "./workqueue-metrics.ts";
export type { WorkQueueMetrics } from "./workqueue-metrics.ts";
export { livenessSocketVariable, serveLiveness } from "./liveness-socket.ts";
export { glibcAllocator } from "./allocator.ts";
export { limitYoungGenerationFlagToThisThread, manageHeap, manageThreadMemory } from "./thread-memory.ts";
export { forwardingLogger, sentenceLogger, type LogEntry } from "./sentence-logger.ts";
export { BackgroundLog } from "./background-log.ts";
