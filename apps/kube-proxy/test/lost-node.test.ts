import { runIsolated } from "./support/lab.ts";

runIsolated(new URL("support/lost-node.ts", import.meta.url));
