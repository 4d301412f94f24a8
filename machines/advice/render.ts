import { containerTable } from './container.ts';
import { helmTable } from './helm.ts';
import { type Platform, shell } from './platform.ts';
import { shellTable, shellTerms, systemdTable } from './shell.ts';
import {
  type Part,
  type StepName,
  type StepParameters,
  type Table,
  type Wording,
  words,
} from './wording.ts';

/**
 * Words the steps for a platform. An action is capitalized after the end of a sentence, and at the
 * start of a text that ends with a period.
 */
export function render(wording: Wording, platform: Platform): string {
  return typeof wording === 'string' ? wording : renderWith(wording, tableOf(platform));
}

/** Returns a tag like `words` that renders at once, for a message that is stored as a string. */
export function sayOn(platform: Platform = shell) {
  return (texts: TemplateStringsArray, ...parts: readonly Part[]) =>
    render(words(texts, ...parts), platform);
}

function renderWith(wording: Wording, table: Table): string {
  if (typeof wording === 'string') return wording;
  const texts = wording.map((part) =>
    typeof part === 'string' ? part : renderWith(lookUp(table, part.action, part), table),
  );
  const isSentence = texts.join('').trimEnd().endsWith('.');
  return texts.reduce((before, text, index) => {
    const part = wording[index];
    const isAction = typeof part === 'object' && !(part.action in shellTerms);
    const isCapital = isAction && (before === '' ? isSentence : /[.!?]\s+$/.test(before));
    return before + (isCapital ? text.charAt(0).toUpperCase() + text.slice(1) : text);
  }, '');
}

function lookUp<Name extends StepName>(table: Table, name: Name, step: StepParameters[Name]) {
  return table[name](step);
}

function tableOf(platform: Platform): Table {
  switch (platform.kind) {
    case 'shell':
      return shellTable;
    case 'systemd':
      return systemdTable(platform);
    case 'container':
      return containerTable(platform);
    case 'helm':
      return helmTable(platform);
  }
}
