export { programsFolder } from "./cache.ts";
export { condaPrograms } from "./conda.ts";
export { recordedBytes, recordedFile, recordedLines } from "./recorded.ts";
