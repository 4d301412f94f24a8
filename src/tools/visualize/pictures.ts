import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { packageRoot } from '../../base/files/package-root.ts';

/**
 * Reads the SVG of a picture that ships with e2d, by a name such as `node` or `backup`. Nothing is
 * drawn at run time.
 * @throws E2dError `E2D_NO_PICTURE` if there is no such picture.
 */
export async function readPicture(name: string): Promise<string> {
  const file = join(packageRoot(), 'visualizations', `${name}.svg`);
  if (!/^\w[\w.-]*$/.test(name)) {
    throw noPicture(name, file);
  }
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    throw noPicture(name, file, cause);
  }
}

function noPicture(name: string, file: string, cause?: unknown): E2dError {
  return new E2dError(`Cannot read the diagram "${name}" from ${file}.`, {
    code: 'E2D_NO_PICTURE',
    remedy: 'Reinstall e2d, or use --format mermaid, which does not need this file.',
    cause,
  });
}
