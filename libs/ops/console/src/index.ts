export { startConsole, type ConsoleOptions } from "./server/start-console.ts";
