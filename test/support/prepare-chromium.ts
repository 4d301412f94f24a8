import { textOf } from '../../src/base/errors/e2d-error.ts';
import { provideChromium } from './chromium.ts';

/** Global setup: sets `TEST_CHROMIUM`. Without a browser, its tests skip or fail on their own. */
export default function prepareChromium(): void {
  try {
    const provided = provideChromium();
    if ('path' in provided) process.env['TEST_CHROMIUM'] = provided.path;
    else process.stderr.write(`No test opens a page: ${provided.reason}.\n`);
  } catch (error) {
    process.stderr.write(`No test opens a page: ${textOf(error)}\n`);
  }
}
