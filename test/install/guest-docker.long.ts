import { testGuest } from "./guest-suite.ts";

await testGuest("docker");
