import type { Command } from "commander";

/**
 * Lists the subcommands and their flags. Apostrophes are removed from the text, because they would end a
 * quoted string in the shell.
 */
function commandsOf(program: Command) {
  return program.commands.map((command) => ({
    name: command.name(),
    description: command.description().replaceAll("'", ""),
    options: command.options.flatMap(({ long, description, argChoices }) =>
      long ? [{ long, description: description.replaceAll("'", ""), choices: argChoices ?? [] }] : [],
    ),
  }));
}

/** For each shell, generates a completion script from the CLI's own definitions. */
export const COMPLETIONS: Readonly<Record<string, (program: Command) => string>> = {
  bash(program) {
    const commands = commandsOf(program);
    const cases = commands.map(
      ({ name, options }) => `    ${name}) words="${options.map(({ long }) => long).join(" ")}" ;;`,
    );
    return `_isthmus() {
  local words current="\${COMP_WORDS[COMP_CWORD]}"
  case "\${COMP_WORDS[1]}" in
${cases.join("\n")}
  esac
  [ "$COMP_CWORD" -eq 1 ] && words="${commands.map(({ name }) => name).join(" ")} --help --version"
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  [ "$COMP_CWORD" -gt 1 ] && [[ "$current" != -* ]] && COMPREPLY=($(compgen -f -- "$current"))
  return 0
}
complete -o filenames -F _isthmus isthmus`;
  },
  zsh(program) {
    const commands = commandsOf(program);
    const text = (value: string): string => value.replace(/[[\]:]/g, "\\$&");
    const cases = commands.map(({ name, options }) => {
      const specs = options.map(({ long, description }) => `'${long}[${text(description)}]'`);
      return `    ${name}) _arguments ${[...specs, "'*:file:_files'"].join(" ")} ;;`;
    });
    return `#compdef isthmus
_isthmus() {
  local -a commands=(${commands.map(({ name, description }) => `'${name}:${text(description)}'`).join(" ")})
  if (( CURRENT == 2 )); then _describe command commands; return; fi
  local command="$words[2]"
  shift words; (( CURRENT-- ))
  case "$command" in
${cases.join("\n")}
  esac
}
compdef _isthmus isthmus`;
  },
  fish(program) {
    return commandsOf(program)
      .flatMap(({ name, description, options }) => [
        `complete -c isthmus -n __fish_use_subcommand -f -a ${name} -d '${description}'`,
        ...options.map(({ long, description: meaning, choices }) => {
          const values = choices.length > 0 ? ` -x -a '${choices.join(" ")}'` : "";
          return `complete -c isthmus -n '__fish_seen_subcommand_from ${name}' -l ${long.slice(2)}${values} -d '${meaning}'`;
        }),
      ])
      .join("\n");
  },
};
