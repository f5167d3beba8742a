export { ConfigFileError, type ConfigFileFailure } from "./errors.ts";
export { parseYaml, readYamlFile, type YamlOptions } from "./yaml.ts";
