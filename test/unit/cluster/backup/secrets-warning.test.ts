import { expect, test, vi } from 'vitest';
import { secretsWarning } from '../../../../src/cluster/backup/reports/secrets-warning.ts';

test('warns once, when it first sees Kubernetes data, and then stops reading', async () => {
  const [get, warn] = [vi.fn(), vi.fn()];
  const warnOfSecrets = secretsWarning();
  const check = () => warnOfSecrets({ get }, { warn, signal: new AbortController().signal });
  get.mockRejectedValue(new Error('unavailable'));
  await check();
  get.mockResolvedValue(null);
  await check();
  expect(warn).not.toHaveBeenCalled();
  get.mockResolvedValue({});
  await Promise.all([check(), check()]);
  get.mockClear();
  await check();
  expect(get).not.toHaveBeenCalled();
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('Kubernetes Secrets'));
});
