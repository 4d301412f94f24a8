import type { Option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { allFlags, spellings } from './words.ts';

/** A zsh completion script, to be sourced or put into `$fpath` as `_e2d`. */
export function zshCompletion(commands: readonly Command[]): string {
  const groups = new Map<string, Command[]>();
  for (const command of commands) {
    const first = command.words[0] ?? '';
    groups.set(first, [...(groups.get(first) ?? []), command]);
  }
  return `#compdef e2d
# zsh completion for e2d: source <(e2d completion zsh)
_e2d() {
  local -a offered
  if (( CURRENT == 2 )); then
    offered=(${[...groups].map(([first, members]) => describedWord(first, groupSummary(members))).join(' ')})
    _describe command offered
    return
  fi
  case "$words[2]" in
${[...groups].map(groupCase).join('')}  esac
}
if [[ "$funcstack[1]" == _e2d ]]; then _e2d "$@"; else compdef _e2d e2d; fi
`;
}

function groupSummary(members: readonly Command[]): string {
  return members.length === 1 ? (members[0]?.summary ?? '') : `${members[0]?.words[0]} commands`;
}

function groupCase([first, members]: [string, readonly Command[]]): string {
  const [only] = members;
  if (only !== undefined && only.words.length === 1) {
    return `    ${first}) shift words; (( CURRENT-- )); ${argumentsOf(only)} ;;\n`;
  }
  const offered = members.map(({ words, summary }) => describedWord(words[1] ?? '', summary));
  const cases = members.map(
    (member) =>
      `        ${member.words[1]}) shift 2 words; (( CURRENT -= 2 )); ${argumentsOf(member)} ;;\n`,
  );
  return `    ${first})
      if (( CURRENT == 3 )); then
        offered=(${offered.join(' ')})
        _describe command offered
        return
      fi
      case "$words[3]" in
${cases.join('')}      esac ;;
`;
}

function argumentsOf({ flags, argument }: Command): string {
  const specs = Object.entries(allFlags(flags)).flatMap(([name, option]) =>
    flagSpecs(name, option),
  );
  const offered = argument?.choices ?? argument?.offers;
  if (offered) specs.push(quote(`1:${argument?.name}:(${offered.join(' ')})`));
  if (argument?.isFile) specs.push(quote(`*:${argument.name}:_files`));
  return `_arguments -s ${specs.join(' ')}`;
}

function flagSpecs(name: string, option: Option): string[] {
  return spellings(name, option).map((spelling) => {
    const help = `[${option.help.replace(/[[\]:\\]/g, '\\$&')}]`;
    if (option.kind.placeholder === null) return quote(`${spelling}${help}`);
    return quote(
      `${spelling}${spelling.startsWith('--') ? '=' : '+'}${help}:${name}:${values(option)}`,
    );
  });
}

function values({ kind }: Option): string {
  if (kind.choices !== undefined) return `(${kind.choices.join(' ')})`;
  if (kind.pathType === 'files') return '_files';
  return kind.pathType === 'directories' ? '_files -/' : ' ';
}

function describedWord(word: string, summary: string): string {
  return quote(`${word}:${summary.replaceAll(':', '\\:')}`);
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
