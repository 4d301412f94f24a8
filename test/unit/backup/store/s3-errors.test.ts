import { expect, test } from 'vitest';
import { s3Error } from '../../../../src/backup/store/s3-errors.ts';

const act = { place: 's3://backups', doing: 'list ""' };

test.each([
  ['AccessDenied', 403, '403 AccessDenied'],
  ['CredentialsProviderError', null, 'CredentialsProviderError'],
  ['<b>hunter2</b>', 500, '500 no reason given'],
])('S20: %s is reported without the error’s message text', (name, httpStatusCode, told) => {
  const answer = { name, $metadata: httpStatusCode === null ? {} : { httpStatusCode } };
  const { message } = s3Error(Object.assign(new Error('token hunter2'), answer), act);
  expect(message).toContain(`(${told})`);
  expect(message).not.toContain('hunter2');
});

test('a network failure is reported with the system’s message', () => {
  const problem = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  expect(s3Error(problem, act).message).toContain('connect ECONNREFUSED');
});
