import { runIsolated } from "./support/lab.ts";

runIsolated(new URL("support/node-network.ts", import.meta.url));
