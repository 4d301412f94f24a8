// Loads the files that the page needs before it can show anything.

import { removeProblem, showProblem } from './problems.ts';

const retryMs = 1000;

/** Retries until the file arrives. A browser cancels its requests when the network changes. */
export async function download(path: string): Promise<ArrayBuffer> {
  for (;;) {
    try {
      const response = await fetch(path);
      if (!response.ok) throw new Error(`HTTP status ${response.status}`);
      return await response.arrayBuffer();
    } catch (error) {
      const message = `Cannot load the page (${error}). Retrying. Check that the e2d command still runs.`;
      removeProblem(message);
      showProblem(message);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      removeProblem(message);
    }
  }
}

export async function downloadText(path: string): Promise<string> {
  return new TextDecoder().decode(await download(path));
}
