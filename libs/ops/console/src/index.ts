export { startConsole, type ConsoleOptions, type RunningConsole } from "./server/start-console.ts";
