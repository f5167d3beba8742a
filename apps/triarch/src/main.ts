import { systemPlatform } from "@triarch/platform";
import { main } from "./cli/run.ts";

export { buildProgram } from "./compat/platform.ts";

await main(systemPlatform);
