import { expect, test } from 'vitest';
import { readOnlyError } from '../../../../src/base/config/as-of.ts';
import { textWithRemedy } from '../../../../src/base/errors/e2d-error.ts';

test('a refusal leads to the manual before it mentions the distrusted store', () => {
  expect(textWithRemedy(readOnlyError('s3://b?as-of=2020-01-01T00:00:00Z'))).toMatch(
    /docs\/backup\/stolen-credentials\.md.*Remove as-of only if you trust/,
  );
});
