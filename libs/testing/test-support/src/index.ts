export { programsFolder } from "./cache.ts";
export { condaPrograms } from "./conda.ts";
export { recordedBytes, recordedFile, recordedLines } from "./recorded.ts";
export { freePort, freePorts } from "./ports/ports.ts";
export { EventQueue } from "./time/event-queue.ts";
export { FakeClock } from "./time/fake-clock.ts";
export { platformTimers } from "./time/platform-timers.ts";
export { waitFor } from "./time/wait-for.ts";
