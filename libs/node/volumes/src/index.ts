export { Program, runProgram, script } from "./programs/program.ts";
export { hasVolumeFailure, VolumeError } from "./programs/volume-error.ts";
export { failureText } from "./restic/relay.ts";
export { Repository } from "./restic/repository.ts";
export { findRestic, runRestic } from "./restic/restic.ts";
