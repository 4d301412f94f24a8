import { optionNames, optionOf } from '../base/config/options.ts';
import { withDefault } from '../cli/help.ts';

const width = 100;

/**
 * Returns the initial `/etc/e2d.yaml`, which lists every option as a comment with its help text.
 * The options in `overrides` are not commented out.
 */
export function optionsFile(overrides: Readonly<Record<string, string>>): string {
  const groups = new Map<string, string[]>();
  for (const name of optionNames) {
    const option = optionOf(name);
    if (option.notInFile) continue;
    const value = overrides[name];
    const example = option.default ?? option.kind.placeholder ?? 'true';
    const lines = [
      ...wrapText(withDefault(option)).map((line) => `# ${line}`),
      value === undefined ? `#${name}: ${example}` : `${name}: ${value}`,
    ];
    groups.set(option.group, [...(groups.get(option.group) ?? []), ...lines]);
  }
  const blocks = [...groups].map(([group, lines]) => [`### ${group}`, ...lines].join('\n'));
  return `${[introduction, ...blocks].join('\n\n')}\n`;
}

const introduction = `# e2d configuration, read by the service and by every command.
# Uncomment an option to set it; see also "man e2d". After a change, run: systemctl restart e2d`;

function wrapText(text: string): readonly string[] {
  return text.match(new RegExp(`\\S.{0,${width - 3}}(?=\\s|$)`, 'g')) ?? [];
}
