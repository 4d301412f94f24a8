import { savedForms } from './saved-text.ts';

export interface PemForm {
  readonly save: (pem: string) => Buffer;
  /** Why etcd cannot read it, or null if it can. */
  readonly cause: string | null;
}

const edited = (edit: (pem: string) => string, cause: string | null = null): PemForm => ({
  save: (pem) => Buffer.from(edit(pem)),
  cause,
});

const causeOf = (name: string) =>
  (name.startsWith('UTF-16') && 'UTF-16') ||
  (name.endsWith('BOM') && 'byte order mark') ||
  (name === 'CR' && 'CR line endings') ||
  null;

/** The ways in which people save and paste PEM files. */
export const pemForms: Readonly<Record<string, PemForm>> = {
  ...Object.fromEntries(
    Object.entries(savedForms).map(([name, save]) => [name, { save, cause: causeOf(name) }]),
  ),
  'a BOM before a comment': edited((pem) => `\uFEFFBag Attributes\n${pem}`),
  'no final line break': edited((pem) => pem.trimEnd()),
  'trailing spaces': edited((pem) => pem.replaceAll('\n', ' \n')),
  'an indented marker': edited((pem) => ` ${pem}`, 'is indented'),
  'text after the marker': edited((pem) => `${pem.trimEnd()}"\n`, 'shares its line'),
};
