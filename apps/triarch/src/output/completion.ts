// Completion scripts from the command tree. They are static, so a key press does not start Node.
// Each script finds the subcommand in the words so far, and looks up "PATH PREVIOUS-WORD", then "PATH", in one table.
import type { Command } from "commander";

interface Entry {
  /** Such as `triarch snapshot save`, or that and a flag that takes a value. */
  readonly key: string;
  /** Empty selects the shell's completion of files. */
  readonly words: readonly string[];
}

export function completionScript(shell: "bash" | "zsh" | "fish", program: Command): string {
  return { bash, zsh, fish }[shell](entriesOf(program, program.name()));
}

function entriesOf(command: Command, key: string): Entry[] {
  const help = command.createHelp();
  const subcommands = help.visibleCommands(command).filter((subcommand) => subcommand.name() !== "help");
  const options = help.visibleOptions(command);
  const words = [
    ...subcommands.map((subcommand) => subcommand.name()),
    ...command.registeredArguments.flatMap(({ argChoices = [] }) => argChoices),
    ...options.flatMap(({ long }) => long ?? []),
  ];
  const values = options
    .filter(({ required }) => required)
    .flatMap(({ long, short, flags, argChoices }) => {
      const choices = argChoices ?? /<(\w+(?:\|\w+)+)>/.exec(flags)?.[1]?.split("|") ?? [];
      return [long ?? [], short ?? []].flat().map((flag) => ({ key: `${key} ${flag}`, words: choices }));
    });
  const below = subcommands.flatMap((subcommand) => entriesOf(subcommand, `${key} ${subcommand.name()}`));
  return [{ key, words }, ...values, ...below];
}

/** A function for bash and zsh that prints the candidates after the given words. */
function lookUp(entries: readonly Entry[]): string {
  return `_triarch_table() {
  case "$1" in
${entries.map(({ key, words }) => `    "${key}") echo "${words.join(" ")}" ;;`).join("\n")}
    *) return 1 ;;
  esac
}

_triarch_candidates() {
  local key=triarch word last=
  for word in "$@"; do
    last=$word
    [[ $word != -* ]] && _triarch_table "$key $word" >/dev/null && key="$key $word"
  done
  [[ $last == -* ]] && _triarch_table "$key $last" || _triarch_table "$key"
}
`;
}

function bash(entries: readonly Entry[]): string {
  return `${lookUp(entries)}
_triarch() {
  local current=\${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=($(compgen -W "$(_triarch_candidates "\${COMP_WORDS[@]:1:COMP_CWORD-1}")" -- "$current"))
}

complete -o default -F _triarch triarch
`;
}

function zsh(entries: readonly Entry[]): string {
  return `#compdef triarch
${lookUp(entries)}
_triarch() {
  compadd -- $(_triarch_candidates "\${(@)words[2,CURRENT-1]}") || _files
}

if [[ $funcstack[1] == _triarch ]]; then _triarch; else compdef _triarch triarch; fi
`;
}

function fish(entries: readonly Entry[]): string {
  return `function __triarch_table
  switch $argv[1]
${entries.map(({ key, words }) => `    case "${key}"\n      echo "${words.join(" ")}"`).join("\n")}
    case "*"
      return 1
  end
end

function __triarch_candidates
  set -l key triarch
  set -l words (commandline -opc)
  for word in $words[2..-1]
    not string match -q -- "-*" $word; and __triarch_table "$key $word" >/dev/null; and set key "$key $word"
  end
  begin
    string match -q -- "-*" $words[-1]; and __triarch_table "$key $words[-1]"; or __triarch_table $key
  end | string split -n " "
end

complete -c triarch -a "(__triarch_candidates)"
`;
}
