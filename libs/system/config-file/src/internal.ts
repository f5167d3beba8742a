export { ConfigFileError, fieldName, type ConfigFileFailure } from "./errors.ts";
export { validate } from "./schema.ts";
export { parseYaml, readYamlFile, type YamlOptions } from "./yaml.ts";
