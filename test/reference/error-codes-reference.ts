import { codes } from '../../src/base/errors/codes.ts';
import { retiredCodes } from '../../src/base/errors/retired-codes.ts';
import { block, code, page, prose, table } from './markdown.ts';

/** Returns the reference of all error codes. */
export function errorCodesReference(): string {
  return page('Error code reference', [
    'Errors have stable codes. `--verbose` prints the code, and JSON logs have it in the field ' +
      '`code`. To look one up in a terminal:',
    block(['e2d explain E2D_BAD_CONFIG']),
    table(
      ['Exit code', 'Meaning'],
      [
        ['1', 'The operation failed. A later attempt may succeed.'],
        ['2', 'The command or configuration must be changed. A supervisor should not retry.'],
        ['130', 'A signal interrupted the command.'],
      ],
    ),
    'Checks such as [`e2d status --check`](commands.md#e2d-status) have their own exit codes.',
    '## Codes',
    codeTable(codes),
    '## Retired codes',
    'Only older versions of e2d report these.',
    codeTable(retiredCodes),
  ]);
}

function codeTable(meanings: typeof codes): string {
  return table(
    ['Code', 'Exit code', 'Meaning', 'What to do'],
    Object.entries(meanings).map(([id, { exit, sentence, remedy }]) => [
      code(id),
      String(exit),
      prose(sentence),
      prose(remedy),
    ]),
  );
}
