import { systemPlatform } from "@triarch/platform";
import { main } from "./cli/run.ts";

export { buildProgram } from "./cli/program.ts";

await main(systemPlatform);
