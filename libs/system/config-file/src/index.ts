export { ConfigFileError, fieldName, type ConfigFileFailure } from "./errors.ts";
export { parseYaml, readYamlFile, type YamlOptions } from "./yaml.ts";
