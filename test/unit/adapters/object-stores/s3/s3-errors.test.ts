import { expect, test } from 'vitest';
import { s3Error } from '../../../../../src/adapters/object-stores/s3/errors.ts';

const operation = { place: 's3://backups', doing: 'list ""' };

test.each([
  ['AccessDenied', 403, '403 AccessDenied'],
  ['CredentialsProviderError', null, 'CredentialsProviderError'],
  ['<b>hunter2</b>', 500, '500 no reason given'],
])('S20: %s is reported without the error’s message text', (name, httpStatusCode, reason) => {
  const response = { name, $metadata: httpStatusCode === null ? {} : { httpStatusCode } };
  const { message } = s3Error(Object.assign(new Error('token hunter2'), response), operation);
  expect(message).toContain(`(${reason})`);
  expect(message).not.toContain('hunter2');
});

test('a network failure is reported with the system’s message', () => {
  const problem = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  expect(s3Error(problem, operation).message).toContain('connect ECONNREFUSED');
});
