import { systemPlatform } from "@triarch/platform";
import { main } from "./cli/run.ts";

await main(systemPlatform);
