export { freePort, freePorts } from "./ports.ts";
