import { writeFileSync } from 'node:fs';
import { type RuleId, rules } from '../../machines/rules.ts';
import { projectDirectory } from '../architecture/project-files.ts';
import { cutsOf, eachCatcher, type Guard, seedTestFile } from './guard.ts';
import { guards, rulesWithoutGuards } from './guards.ts';

export const tablePath = 'test/reports/guards.md';

const heading = `# Guards

This page lists the code that enforces each [safety rule](../../docs/safety.md), and the test or simulation seed that fails without it.

\`\`\`sh
npm run test:guards
\`\`\`

This command removes one guard at a time, in memory, and checks that its test fails. Add \`-- S11\` to check one rule. The list is in \`test/guards/\`. After you change it, regenerate this page with \`npm run test:guards -- --write\`.

Some guards are redundant on purpose, such as the quorum check on every removal. They are removed together with the guard that they back up, or have a test of their own.
`;

export function renderTable(): string {
  const sections = (Object.keys(rules) as RuleId[]).map(sectionOf);
  return `${[heading, ...sections].join('\n')}`;
}

export function writeTable(): void {
  writeFileSync(projectDirectory + tablePath, renderTable());
}

function sectionOf(rule: RuleId): string {
  const own = guards.filter((guard) => guard.rule === rule);
  const title = `## ${rule}\n\n${rules[rule]}\n`;
  if (own.length === 0) return `${title}\nNo guard: ${rulesWithoutGuards[rule] ?? ''}\n`;
  const head = '| guard | where | what it prevents | what catches it |\n| --- | --- | --- | --- |';
  return `${title}\n${[head, ...own.map(rowOf)].join('\n')}\n`;
}

function rowOf(row: Guard): string {
  const { guard, prevents } = row;
  const files = cutsOf(row).map(({ file }) => `\`${file}\``);
  const catcher = eachCatcher(row).map(catcherCell).join('; ');
  return `| ${[guard, files.join(' and '), prevents, catcher].map(cellOf).join(' | ')} |`;
}

function catcherCell({ caughtBy }: Guard): string {
  return 'seed' in caughtBy
    ? `seed ${caughtBy.seed} of the simulation (\`${seedTestFile}\`)`
    : `“${caughtBy.test}” of \`${caughtBy.file}\``;
}

function cellOf(text: string): string {
  return text.replaceAll('|', '\\|');
}
