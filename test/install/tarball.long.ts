import { testInstall } from "./installed-suite.ts";

testInstall({ source: "tarball", global: false });
