export { ConfigFileError, fieldName } from "./errors.ts";
export { validate } from "./schema.ts";
export { parseYaml, readYamlFile } from "./yaml.ts";
export { readUserFile, requireSize } from "./user-file.ts";
export { findRepeatedKey, lineAt, pastingProblem } from "./yaml-mistakes.ts";
