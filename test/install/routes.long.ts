// The routes that `npm test` leaves out. An install from git first installs all build dependencies.
import { testInstall } from "./installed-suite.ts";

testInstall({ source: "git", global: true });
testInstall({ source: "git", global: false });
testInstall({ source: "tarball", global: true });
